#!/usr/bin/env bash
# WireGuard with dual stack and closed firewalls, and three machines behind two NATs, two of them with the same address: streams, metrics,
# images, a webhook's path, doctor, failures of the tunnel, a start without the control plane, and a dead machine. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/web.sh"
source "$(dirname "$0")/nat.sh"

make_lan a user
make_nat r 10.77.0.9 c e
make_nat s 10.77.0.8 d
on a ip route add default via 10.77.0.2
# close HOST [RULE]
close() {
  on "$1" nft -f - <<RULES
flush ruleset
table inet filter {
  chain input {
    type filter hook input priority 0; policy drop;
    iif lo accept
    ct state established,related accept
    meta l4proto ipv6-icmp accept
    ${2:-}
  }
  chain forward { type filter hook forward priority 0; policy drop; }
}
RULES
}
close a "tcp dport { 4223-4227, 6443, 10270 } accept"
for host in c d e; do close "$host"; done
on a kubus up --address 10.77.0.1 --network wireguard --pod-cidr 10.244.0.0/16,fd00:10:244::/56 --service-cidr 10.96.0.0/16,fd00:10:96::/112 >/dev/null
read -ra join < <(on a kubus token create)
for host in c d e; do expect "behind NAT" on "$host" "${join[@]}"; done
start_web a c d e
find_pods
kubus() { on a "$bin/kubus" "$@"; }

say "machines behind one NAT reach each other, and doctor names the other pairs"
start_capture
all_reach a c e
all_reach a d
six=$(kubus get pod "${pod[c]}" -o json | jq -r '.status.podIPs[1].ip')
eventually 30 "from c" ask a "$six"
eventually 30 "from c" fetch a "[$six]:8080"
named() { (kubus doctor || true) | sed -n 's/^warning *wireguard *\(. and .\) are both.*/\1/p' | xargs -d '\n' printf '<%s>'; }
eventually 60 "<c and d><d and e>" named
eventually 30 "Pods reach" kubus doctor

say "forwarded ports, metrics, Services for the API, and images from behind NAT"
on a kubus port-forward "${pod[d]}" 18080:8080 >/dev/null &
forward=$!
eventually 30 "from d" fetch a 127.0.0.1:18080
processes_of a | xargs ps -o pid=,args= -p | awk '/port-forward/ { print $1 }' | xargs kill
wait "$forward" || true
api() { on a kubectl --kubeconfig "$work/a/kubeconfig" --cache-dir "$work/cache" get --raw "/api/v1/$1"; }
eventually 30 '"nodeName":"d"' api nodes/d/proxy/stats/summary
eventually 30 "from d" api "namespaces/default/pods/${pod[d]}:8080/proxy/index.html"
eventually 60 "${pod[d]}" kubus top pods
echo own-text >"$work/text"
"$bin/kubus-image" --name kubus.local/own:1 --add "$(command -v busybox)=/bin/busybox" --add "$work/text=/text" -o "$work/own.tar" >/dev/null
kubus image import "$work/own.tar" >/dev/null
run_own() {
  kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: own-$1},
    spec: {nodeName: $1, restartPolicy: Never, containers: [{name: c, image: 'kubus.local/own:1', command: [/bin/busybox, cat, /text]}]}}"
  eventually 90 own-text kubus logs "own-$1"
}
run_own c
offers() { kubus image list | grep own:1; }
eventually 30 "a,c" offers
close a "tcp dport { 4223-4227, 6443 } accept"
run_own e

say "the tunnel outlives the agents, and returns after failures"
process=$(tunnel_process a)
kubus up --restart >/dev/null
equal "$process" tunnel_process a
expect "from c" fetch a "${ip[c]}:8080"
if [[ -n $process ]]; then
  agent=$(pid_on a network)
  kill -STOP "$agent"
  kill -KILL "$process"
  eventually_gone 5 fetch a "${ip[c]}:8080"
  kill -CONT "$agent"
  eventually 60 "from c" fetch a "${ip[c]}:8080"
  kill -STOP "$(tunnel_process c)"
  eventually 60 "from c" fetch a "${ip[c]}:8080"
fi
close c
eventually 10 kubus-wg on c nft list tables
eventually 30 "from a" ask c "${ip[a]}"

say "a machine behind NAT starts again without the control plane"
kill -STOP "$(pid_on a nats-nodes)"
on c ip link delete "$(tunnel c)"
on c kubus up --restart --wait 0 >/dev/null
eventually 60 "from a" fetch c "${ip[a]}:8080"
kill -CONT "$(pid_on a nats-nodes)"
stop_capture
equal "" in_capture secret-text "from a" "from c" "from d"
equal 0 captured "net 10.244.0.0/16 or net fd00:10:244::/56 or net 198.19.0.0/16"

say "a dead machine leaves its Services before it is NotReady, and returns with another address"
eventually 60 "[a c d e]" in_service a
cut_cable d eth0 snet
eventually 30 MachineUnreachable kubus describe node/d
eventually 10 "[a c e]" in_service a
on d kubus down --force >/dev/null
readdress d 192.168.1.99
plug_cable d eth0 snet
on d kubus up >/dev/null
eventually 90 "[a c d e]" in_service a
find_pods
all_reach a d
say ok
