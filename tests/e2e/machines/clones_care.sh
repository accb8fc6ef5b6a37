#!/usr/bin/env bash
# Clones in a private network: without the control plane, behind NAT, and of a member. Needs root.
here=$(cd "$(dirname "$0")" && pwd)
[[ -n ${LAB:-} ]] || exec "$here/../life/in-lab" "$0"
source "$here/../lib.sh"
source "$here/cloning.sh"

power_on m1 m2
on m1 kubus up --ingress off --network wireguard >/dev/null
read -ra join < <(on m1 kubus token create)
on m2 "${join[@]}" --ingress off >/dev/null
start_database m2

say "a clone boots while the original is off, which looks like a new address"
halt m2
clone_disk m2 m3
on m3 kubus up >/dev/null
eventually 60 running database_on m3
eventually 30 "[10.77.0.3 10.77.0.3]" address_of m2

say "the original boots without the control plane, and runs its Pods until that returns"
halt m1
power_on m2
on m2 kubus up --wait 0 >/dev/null
eventually 60 running database_on m2
power_on m1
on m1 kubus up >/dev/null
eventually 90 absent database_on m2
eventually 30 NodeCloned problems
refuse "another machine runs as the node m2, at 10.77.0.3" on m2 kubus up
equal running database_on m3

say "a person chooses the original, which gets its address back"
on m3 kubus down --force >/dev/null
on m2 rm "$state/refused-as-node"
on m2 kubus up >/dev/null
eventually 60 "[10.77.0.2 10.77.0.2]" address_of m2
eventually 60 running database_on m2
eventually 60 "[]" problems
refuse "another machine runs as the node m2, at 10.77.0.2" on m3 kubus up

say "behind NAT, a clone has the address of its original"
power_on m4
on m4 "${join[@]}" --behind-nat on >/dev/null
halt m4
clone_disk m4 m5
power_on m4
on m4 kubus up >/dev/null
eventually 30 "$(boot_of m4)" holder_of m4
# On a slow machine, the answer comes after the start.
on m5 kubus up --wait 0 || true
eventually 30 "" test -e "$LAB/disks/m5/state/refused-as-node"
refuse "another machine runs as the node m4" on m5 kubus up
expect "$(boot_of m4)" holder_of m4
on m1 kubus node remove m4 --lost >/dev/null
halt m3 m4 m5

say "the clone of a member doesn't start beside it"
read -ra join < <(on m1 kubus token create --control-plane)
power_on m6 m7
for member in m6 m7; do on $member "${join[@]}" --ingress off >/dev/null; done
halt m7
clone_disk m7 m8
power_on m7
on m7 kubus up >/dev/null
refuse "doesn't have the cluster's address 10.77.0.7" on m8 kubus up
eventually 30 "$(boot_of m7)" holder_of m7
refuse "answers at 10.77.0.7" on m8 kubus up --address 10.77.0.8

say "a member that returns after its clone has replaced it stops"
halt m7
on m8 kubus up --address 10.77.0.8 >/dev/null
eventually 60 "$(boot_of m8)" holder_of m7
power_on m7
on m7 kubus up --wait 0 >/dev/null
eventually 90 "" test -e "$LAB/disks/m7/state/refused-as-node"
refuse "another machine runs as the node m7, at 10.77.0.8" on m7 kubus up
say ok
