#!/usr/bin/env bash
# A Service of type LoadBalancer gets an address that one node announces in the local network. Another one takes over within two
# seconds when that node is cut off, and keeps the address when it returns.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
max_failover_ms=2000

make_lab
make_network lan
for host in a:1 b:2 c:3 server:8 user:9; do
  make_host "${host%:*}"
  connect "${host%:*}" eth0 lan "10.77.0.${host#*:}/24"
done
on a kubus up --address 10.77.0.1 --load-balancer-range 10.77.0.200-10.77.0.202 >/dev/null
read -ra join < <(on a kubus token create)
for host in b c; do on "$host" "${join[@]}" >/dev/null; done
for host in a b c; do eventually 60 "$host" on a kubus get nodes; done

nsenter --net="$lab/server.net" python3 -m http.server 8080 --bind 10.77.0.8 --directory "$here" >/dev/null 2>&1 &
on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: LoadBalancer
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web-1, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
endpoints: [{addresses: [10.77.0.8]}]
ports: [{port: 8080}]
YAML
address=10.77.0.200
get() { on user curl -sS -m "${1:-3}" -o /dev/null "http://$address/lab.sh"; }
announcer() { on a kubus get loadbalanceraddresses "$address" -o json | python3 -c 'import json, sys; print(json.load(sys.stdin)["spec"].get("node", ""))'; }
# neighbour: the Ethernet address to which the user sends packets for the load balancer.
neighbour() { on user ip neighbour show "$address" | sed -n 's/.*lladdr \([^ ]*\).*/\1/p'; }
mac() { on "$1" ip -oneline link show eth0 | sed -n 's/.*ether \([^ ]*\).*/\1/p'; }

eventually 10 "$address" on a kubus get service web
eventually 10 "" get
first=$(announcer)
[[ $first == [bc] ]] || { say "FAILED: the control plane's machine announces the address although there are others: \"$first\""; exit 1; }
[[ $(neighbour) == "$(mac "$first")" ]] || { say "FAILED: another machine than $first answers for $address"; exit 1; }

say "$first is cut off"
cat >"$work/gap.py" <<'PY'
"""Connects every 20 ms until the file "stop" exists, then prints the longest time without success in ms."""
import os, socket, sys, time
last, longest = None, 0.0
while not os.path.exists(sys.argv[2] + "/stop"):
    try:
        socket.create_connection((sys.argv[1], 80), timeout=0.2).close()
        longest, last = max(longest, time.monotonic() - (last or time.monotonic())), time.monotonic()
        open(sys.argv[2] + "/connected", "w").close()
    except OSError:
        pass
    time.sleep(0.02)
print(round(1000 * max(longest, time.monotonic() - last)))
PY
on user timeout 60 python3 "$work/gap.py" "$address" "$work" >"$work/gap" &
measuring=$!
eventually 20 "" ls "$work/connected"
cut_cable "$first" eth0 lan
taken_over() { [[ $(announcer) != "$first" ]] && get 1; }
eventually 20 "" taken_over
touch "$work/stop"
wait "$measuring"
gap=$(cat "$work/gap")
second=$(announcer)
say "moved from $first to $second; lb.failover_s $(python3 -c "print($gap / 1000)")"
[[ $second != "$first" && $gap -le $max_failover_ms ]] || { say "FAILED: it took $gap ms"; exit 1; }

say "$first returns"
plug_cable "$first" eth0 lan
eventually_gone 15 on "$first" sh -c "ip -brief address | grep -q $address"
on user ip neighbour flush all
get
[[ $(neighbour) == "$(mac "$second")" ]] || { say "FAILED: $first still answers for $address"; exit 1; }

say "the Service is deleted"
on a kubus delete service web >/dev/null
eventually_gone 10 on "$second" sh -c "ip -brief address | grep -q $address"
say "ok"
