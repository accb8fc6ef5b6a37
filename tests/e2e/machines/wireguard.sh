#!/usr/bin/env bash
# A running cluster switches to WireGuard and back. In between a machine behind NAT joins, changes its address and is removed. A capture of
# the wire shows the Pods' text before the switch, and not after it. Needs root. wireguard_care.sh has the longer scenarios.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/web.sh"
source "$(dirname "$0")/nat.sh"

make_lan a b user
make_nat r 10.77.0.9 c
for host in a b; do on "$host" ip route add default via 10.77.0.3; done
on a kubus up --address 10.77.0.1 --network vxlan --ingress off >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" --network vxlan --ingress off >/dev/null
start_web a b
find_pods

say "with VXLAN the wire shows the text"
start_capture
all_reach a b
servers=$(web_servers a b)
stop_capture
equal "from b secret-text" in_capture secret-text "from b"
refuse "doesn't use WireGuard" on c "${join[@]}" --behind-nat on
refuse "on a machine of the control plane" on b kubus up --network wireguard

say "the switch, and a machine behind NAT"
expect "WireGuard on all Ready nodes" on a kubus up --network wireguard
start_capture
expect "behind NAT" on c "${join[@]}"
eventually 120 "[a b c]" in_service a
find_pods
all_reach a b c
for host in a b c; do
  eventually 90 "from $host" ask c web 80
  eventually 30 "from $host" fetch b "${ip[$host]}:8080"
  eventually 90 "from $host" fetch a 10.77.0.1:30080
done
# The Pods of b are older than the tunnel, whose packets are smaller.
on a kubus exec "${pod[b]}" -- sh -c 'head -c 2000000 /dev/zero >/www/large'
large() { ask "$1" "${ip[b]}" 8080 large | tr -dc '\0' | wc -c; }
eventually 30 2000000 large c
on a kubus logs "${pod[c]}"
for host in a b c; do
  [[ $(stat -c %a "$work/$host/network/wireguard.key") == 600 ]]
  key=$work/$host/network/wireguard.key
  equal "$key" echo "$(grep -rlF --exclude-dir containerd -D skip -f "$key" "$work"/[abc])" # grep fails if a file vanishes
done

say "it changes its address, and so does its router"
readdress c 192.168.1.77
readdress r 10.77.0.10
eventually 60 "from c" fetch a "${ip[c]}:8080"
eventually 60 "from b" ask c "${ip[b]}"
expect 10.77.0.10: on b wg show "$(tunnel b)" endpoints

say "without the agent, its interface and its routes, nothing leaves"
agent=$(pid_on b network)
kill -STOP "$agent"
expect "from a" fetch b "${ip[a]}:8080"
on b ip link delete "$(tunnel b)"
eventually_gone 1 fetch b "${ip[a]}:8080"
stop_capture
kill -CONT "$agent"
equal "" in_capture secret-text "from a" "from b" "from c"
equal "" packets "net 10.244.0.0/16 or net 198.19.0.0/16 or udp port 8472"
# The capture has the large file. Its packets can't be counted: newer versions of wireguard-go send many as one.
tunnelled=$(tcpdump -qnr "$work/capture" udp port 4228 2>/dev/null | awk '{ bytes += $NF } END { print bytes + 0 }')
say "the tunnel carried $tunnelled bytes in $(captured "udp port 4228") packets"
((tunnelled > 2000000))
eventually 60 "from a" fetch b "${ip[a]}:8080"

say "nothing enters beside the tunnel"
on user ip route add 10.244.0.0/16 via 10.77.0.2
eventually_gone 1 fetch user "${ip[b]}:8080"
lacks " vx-" on b ip link
eventually 30 "from b" fetch user 10.77.0.2:30080

say "a removed machine is locked out"
refuse "need WireGuard: c" on a kubus up --network vxlan
key=$(on c wg show "$(tunnel c)" public-key)
on a kubus node remove c --lost >/dev/null
no_peer() { (lacks "$key" on "$1" wg show "$(tunnel "$1")" peers); }
for host in a b; do eventually 30 "" no_peer "$host"; done
on c kubus down --force >/dev/null
lacks " wg-" on c ip link
lacks 198.19. on c ip address
lacks kubus-wg on c nft list tables
equal "" tunnel_process c

say "the way back"
expect "not encrypted on all Ready nodes" on a kubus up --network vxlan
all_reach a b
expect "dev vx-" on b ip route get "${ip[a]}"
expect "from b" fetch user "${ip[b]}:8080"
equal "" tunnel_process b
equal "$servers" web_servers a b
say ok
