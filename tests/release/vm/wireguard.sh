#!/usr/bin/env bash
# --network wireguard with the kernel's module, on two machines made of namespaces, one of them behind NAT.
source "$(dirname "$0")/lib.sh"
machines=$(dirname "$0")/../../e2e/machines
# shellcheck source=../../e2e/machines/lab.sh
source "$machines/lab.sh"
# shellcheck source=../../e2e/machines/web.sh
source "$machines/web.sh"
# shellcheck source=../../e2e/machines/nat.sh
source "$machines/nat.sh"

make_lan a user
make_nat r 10.77.0.9 c
on a ip route add default via 10.77.0.2
on a kubus up --address 10.77.0.1 --network wireguard --ingress off >/dev/null
read -ra join < <(on a kubus token create)
expect "behind NAT" on c "${join[@]}"
for host in a c; do
  expect wg-kb on "$host" ip link show type wireguard
  equal "" tunnel_process "$host"
done

say "Pods reach each other, also after a change of the address and the loss of the interface"
start_capture
start_web a c
find_pods
all_reach a c
readdress c 192.168.1.77
readdress r 10.77.0.10
eventually 60 "from c" fetch a "${ip[c]}:8080"
on a ip link delete "$(tunnel a)"
eventually 60 "from c" fetch a "${ip[c]}:8080"
stop_capture
equal "" in_capture secret-text "from a" "from c"
equal 0 captured "net 10.244.0.0/16 or net 198.19.0.0/16"
(($(captured "udp port 4228") > 10))

say "down removes it"
on c kubus down --force >/dev/null
equal "" on c ip link show type wireguard
lacks kubus-wg on c nft list tables
say ok
