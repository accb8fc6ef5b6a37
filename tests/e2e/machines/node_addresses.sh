#!/usr/bin/env bash
# In a new cluster, a Service of type LoadBalancer gets the addresses of the nodes, but no port that a machine uses.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"

make_lan a b server user
on a kubus up --address 10.77.0.1 --ingress on >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" --proxy-mode iptables --ingress off >/dev/null

# serve HOST PORT: a program of that machine, which answers with the machine's name.
serve() {
  mkdir -p "$work/www-$1"
  echo "from $1" >"$work/www-$1/index.html"
  nsenter --net="$lab/$1.net" python3 -m http.server "$2" --directory "$work/www-$1" >/dev/null 2>&1 &
}
# balancer NAME PORT [MEMBER]: a Service whose endpoint is the machine "server".
balancer() {
  on a kubus apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {type: LoadBalancer, ports: [{port: $2, targetPort: 8000}], ${3:-}}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: $1, labels: {kubernetes.io/service-name: $1}}
addressType: IPv4
endpoints: [{addresses: [10.77.0.3]}]
ports: [{port: 8000}]
YAML
}
addresses() { on a kubus get service "$1" -o json | jq -c '[.status.loadBalancer.ingress[]?.ip]'; }
get() { on "${2:-user}" curl -sS -m 3 "http://$1/"; }
both='["10.77.0.1","10.77.0.2"]'

serve server 8000
balancer web 8080
eventually 60 "$both" addresses web
for node in 1 2; do eventually 10 "from server" get "10.77.0.$node:8080"; done

say "the ports of another Service, the Ingress and the API stay theirs"
balancer second 8080
balancer http 80
balancer api 6443 "loadBalancerIP: 10.77.0.1"
eventually 10 "port 8080/TCP belongs to Service default/web" on a kubus why service/second
eventually 10 "on node a, Kubus has port 6443/TCP" on a kubus why service/api
eventually 10 '["10.77.0.2"]' addresses http
eventually 10 "from server" get 10.77.0.2:80
refuse "connect" get 10.77.0.1:80

say "a program that starts later gets its port"
serve b 8080
eventually 10 "from b" get 10.77.0.2:8080
eventually 10 '["10.77.0.1"]' addresses web
eventually 30 "from b" get 10.77.0.2:8080 a
expect "from server" get 10.77.0.1:8080

say "the port goes to the Service that waited"
on a kubus delete service web >/dev/null
eventually 10 '["10.77.0.1"]' addresses second
eventually 10 "from server" get 10.77.0.1:8080

say "the setting is turned off"
on a kubus up --restart --load-balancer-on-nodes off >/dev/null
for name in second http; do eventually 30 '[]' addresses "$name"; done
eventually_gone 10 get 10.77.0.1:8080
eventually_gone 20 grep -q '"cloud"' "$work/a/run/status.json"
say "ok"
