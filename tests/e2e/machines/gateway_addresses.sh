#!/usr/bin/env bash
# A Gateway gets an address of the range for load balancers. Only its listeners answer there, and the address moves when its node dies.
[[ $EUID == 0 ]] && command -v haproxy >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/web.sh"
address=10.77.0.200

# gateway NAME PORT ANNOTATION [ADDRESS-ENTRY]: a Gateway whose route leads to the Service "echo".
gateway() {
  on a kubus apply -f - >/dev/null <<YAML
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: $1, annotations: {kubus.io/own-addresses: "$3"}}
spec:
  gatewayClassName: kubus
  addresses: [${4:-}]
  listeners: [{name: web, protocol: HTTP, port: $2}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: $1}
spec:
  parentRefs: [{name: $1}]
  rules: [{backendRefs: [{name: echo, port: 80}]}]
YAML
}
holder() { on a kubus get loadbalanceraddresses $address -o 'jsonpath={.spec.gateway} on {.spec.node}'; }
visit() { on "$1" curl -fsS -m 2 "http://$2/"; }
pod_on() { on a kubus get pods --field-selector "spec.nodeName=$1" -o "jsonpath={.items[0].$2}"; }
visit_from_pod() { on a kubus exec "$(pod_on "$1" metadata.name)" -- /bin/busybox wget -qO- "http://$address:8000/"; }
# check_holder HOST ITS-ADDRESS
check_holder() {
  local port
  eventually 20 "default/own on $1" holder
  eventually 20 "[10.77.0.3]" visit user $address:8000
  expect "[$address]" visit "$1" $address:8000
  expect "[$(pod_on "$1" status.podIP)]" visit_from_pod "$1"
  for port in 80 2222 30081; do # the shared Ingress, a program of the machine, a NodePort
    eventually 10 "[" visit user "$2:$port"
    refuse "(7)" visit user $address:$port
    refuse "(7)" visit "$1" $address:$port
  done
  refuse "(7)" visit user "$2:8000"
}

make_lan a b user server
on a kubus up --address 10.77.0.1 --schedulable --load-balancer-range $address-$address >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" --proxy-mode iptables >/dev/null
cat >"$work/echo.py" <<'PY'
import http.server
class Echo(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(f"HTTP/1.0 200 OK\r\n\r\n[{self.headers['X-Forwarded-For']}]".encode())
http.server.ThreadingHTTPServer(("", 2222), Echo).serve_forever()
PY
for host in a b server; do nsenter --net="$lab/$host.net" python3 "$work/echo.py" & done
on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: echo}
spec:
  type: NodePort
  ports: [{port: 80, targetPort: 2222, nodePort: 30081}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: echo-1, labels: {kubernetes.io/service-name: echo}}
addressType: IPv4
endpoints: [{addresses: [10.77.0.4]}]
ports: [{port: 2222}]
YAML
gateway shared 80 false '{type: IPAddress}'
start_web a b
gateway own 8000 true
check_holder b 10.77.0.2
eventually 10 "[$address]" on a kubus get gateway own -o 'jsonpath=[{.status.addresses[*].value}]'
expect "[10.77.0.1]" visit a $address:8000
expect "[10.77.0.1]" visit_from_pod a

say "the range is exhausted"
gateway late 2222 true
eventually 10 "no address is left in the cluster's load balancer range" on a kubus get events

say "the holder dies"
kill_host b eth0 lan
check_holder a 10.77.0.1

say "the next Gateway gets the address, but not the program on its listener's port"
on a kubus delete gateway own >/dev/null
eventually 20 "default/late on a" holder
eventually 10 $address on a ip -brief address
refuse "(7)" visit user $address:2222
expect "[10.77.0.3]" visit user 10.77.0.1
gateway late 80 false "{value: $address}"
eventually 20 "[10.77.0.3]" visit user $address

say "the request ends"
gateway late 8000 false
eventually_gone 10 on a sh -c "ip -brief address | grep -q $address"
eventually 20 "[10.77.0.3]" visit user 10.77.0.1:8000
say "ok"
