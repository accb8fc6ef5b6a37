#!/usr/bin/env bash
# A machine boots before it has its address: the cluster keeps the saved one.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

# boot [ADDRESS]: the cluster is stopped, and the machine has this address and a default route, or neither.
boot() {
  on a kubus down >/dev/null
  on a ip address flush eth0
  (($# == 0)) || { on a ip address add "$1/24" dev eth0 && on a ip route add default via 10.77.0.254; }
}

make_lan a
on a ip route add default via 10.77.0.254
on a kubus up --no-node >/dev/null
on a kubus user create program --may watch:pods >/dev/null
boot
refuse "doesn't have the cluster's address 10.77.0.1;" on a kubus up
on a ip address add 169.254.7.7/16 dev eth0 # as dhcpcd does while no server answers
on a ip route add default dev eth0
refuse "doesn't have the cluster's address 10.77.0.1;" on a kubus up
expect '"10.77.0.1"' cat "$work/a/config.json"

say "a single machine follows its address, also if it has a port for programs"
boot 10.77.0.2
expect "no longer has 10.77.0.1; using 10.77.0.2" on a kubus up

say "one that accepts other machines doesn't"
on a kubus token create >/dev/null
boot 10.77.0.3
refuse "doesn't have the cluster's address 10.77.0.2;" on a kubus up
boot 10.77.0.2
expect "ready after" on a kubus up
