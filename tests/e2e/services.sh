#!/usr/bin/env bash
# Services on nftables: session affinity, several ports and protocols, EndpointSlices that users write, and how soon endpoints follow.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
here=$(cd "$(dirname "$0")" && pwd)

# Even without exclusive ports, no Pod gets a port of Kubus.
start_node --exclusive-ports off "$@"
kubus image import "$bin/../images/web.tar" >/dev/null
cp "$here/echo.py" "$work/echo.py"
# udp ADDRESS PORT: the answer to a datagram.
cat >"$work/udp.py" <<'PY'
import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.settimeout(2)
s.sendto(b"?", (sys.argv[1], int(sys.argv[2])))
print(s.recv(100).decode().strip())
PY
address=$(kubus get nodes -o json | python3 -c "import json,sys; print([a['address'] for a in json.load(sys.stdin)['items'][0]['status']['addresses'] if a['type']=='InternalIP'][0])")
host_port=18471
for pod in "one 127.0.0.1 TCP" "two $address TCP" "three $address UDP"; do
  read -r name host_ip protocol <<<"$pod"
  cat <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $name, labels: {app: echo}}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    command: [busybox, chroot, /host, /usr/bin/python3, $work/echo.py, $name, "8080", "8081"]
    ports: [{containerPort: 8080, hostPort: $host_port, hostIP: $host_ip, protocol: $protocol}]
    volumeMounts: [{name: host, mountPath: /host}]
  volumes: [{name: host, hostPath: {path: /}}]
---
YAML
done | kubus apply -f - >/dev/null
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: echo}
spec:
  type: NodePort
  sessionAffinity: ClientIP
  selector: {app: echo}
  ports:
  - {name: first, port: 80, targetPort: 8080}
  - {name: second, port: 81, targetPort: 8081}
  - {name: datagrams, port: 80, targetPort: 8080, protocol: UDP}
---
apiVersion: v1
kind: Service
metadata: {name: own}
spec: {ports: [{name: first, port: 80}, {name: second, port: 81}]}
YAML
service() { kubus get service "$1" -o json | python3 -c "import json, sys; print(eval('json.load(sys.stdin)[\"spec\"]$2'))"; }
for pod in one two three; do eventually 60 Running kubus get pod "$pod"; done
ip=$(service echo '["clusterIP"]')
port=$(service echo '["ports"][0]["nodePort"]')
get() { curl -sS -m 3 "http://$1/"; }
udp() { /usr/bin/python3 "$work/udp.py" "$@"; }
in_pod() { kubus exec "$1" -- busybox chroot /host "${@:2}"; }
# names URL: who answers twenty requests.
names() { for _ in {1..20}; do get "$1" | cut -d ' ' -f 1; done | sort -u | xargs; }

say "ports and protocols"
for pod in one two three; do eventually 20 "$pod 8081 udp" udp "$(field "$pod" status.podIP)" 8081; done # the last port that it opens
eventually 20 8080 get "$ip"
expect 8081 get "$ip:81"
eventually 10 "8080 udp" udp "$ip" 80
expect "8080 udp" in_pod one /usr/bin/python3 "$work/udp.py" "$ip" 80
two=$(field two status.podIP)
expect "two 8081 udp" udp "$two" 8081
expect "two 8081 udp" in_pod one /usr/bin/python3 "$work/udp.py" "$two" 8081
expect "two 8081" in_pod one curl -sS -m 3 "http://$two:8081/"

say "equal ports of the node with different addresses and protocols"
expect "one 8080" get "127.0.0.1:$host_port"
expect "two 8080" get "$address:$host_port"
expect "three 8080 udp" udp "$address" "$host_port"

say "no Pod takes the API's port"
api_port=$(grep -oP 'server: .*:\K\d+' "$KUBUS_STATE/kubeconfig")
kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: greedy}
spec:
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "kubus.local/web:1", ports: [{containerPort: 8080, hostPort: $api_port}]}]
YAML
eventually 20 "hostPort $api_port is a port of Kubus" kubus describe pod greedy
expect ok curl -ksS -m 3 "https://127.0.0.1:$api_port/livez"
kubus delete pod greedy >/dev/null

say "a client stays with one Pod, until the Service says otherwise"
places=("$ip")
[[ $address == 127.* ]] || places+=("$address:$port")
for place in "${places[@]}"; do
  [[ $(names "$place" | wc -w) == 1 ]] || { say "FAILED: $place answers from $(names "$place")"; exit 1; }
done
kubus patch service echo -p '{"spec":{"sessionAffinity":"None"}}' >/dev/null
for place in "${places[@]}"; do eventually 20 "one three two" names "$place"; done
kubus patch service echo -p '{"spec":{"sessionAffinity":"ClientIP"}}' >/dev/null
stays() { [[ $(names "$1" | wc -w) == 1 ]] && echo stays; }
for place in "${places[@]}"; do eventually 20 stays stays "$place"; done

say "EndpointSlices that users write"
slice() { # NAME POD PORT-NAME PORT
  printf 'apiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\nmetadata: {name: %s, labels: {kubernetes.io/service-name: own}}\naddressType: IPv4\n' "$1"
  printf 'endpoints: [{addresses: ["%s"]}]\nports: [{name: %s, port: %s, protocol: TCP}]\n---\n' "$(field "$2" status.podIP)" "$3" "$4"
}
kubus apply -f - < <(slice a one first 8080; slice b two first 8080; slice c three second 8081) >/dev/null
own=$(service own '["clusterIP"]')
eventually 20 "one two" names "$own"
eventually 20 "three 8081" get "$own:81"

say "an external address takes no Pod's traffic"
kubus patch service own -p '{"spec":{"externalIPs":["'"$two"'"],"ports":[{"name":"second","port":8081}]}}' --type merge >/dev/null
eventually 20 "three 8081" get "$own:8081"
expect "two 8081" get "$two:8081"

say "a Service changes its type"
kubus patch service echo -p '{"spec":{"type":"ExternalName","externalName":"www.outside.example"}}' >/dev/null
[[ -z $(service echo '.get("clusterIP", "")') ]] || { say "FAILED: the address is left"; exit 1; }
eventually_gone 10 get "$ip"
kubus patch service echo -p '{"spec":{"type":"ClusterIP","externalName":null}}' >/dev/null
eventually 20 8080 get "$(service echo '["clusterIP"]')"
kubus patch service echo -p '{"spec":{"type":"NodePort"}}' >/dev/null
[[ $address == 127.* ]] || eventually 20 8080 get "$address:$(service echo '["ports"][0]["nodePort"]')"

say "endpoints follow within seconds"
for i in {1..50}; do printf 'apiVersion: v1\nkind: Service\nmetadata: {name: soon-%s}\nspec: {selector: {app: echo}, ports: [{port: 80}]}\n---\n' "$i"; done >"$work/many.yaml"
kubus apply -f "$work/many.yaml" >/dev/null
follow() { kubus get endpointslices -o json | python3 -c "import json, sys
print(sum(s['metadata']['name'].startswith('soon-') and len(s.get('endpoints', [])) == 3 for s in json.load(sys.stdin)['items']), 'of 50')"; }
eventually 20 "50 of 50" follow
say "ok ($SECONDS s)"
