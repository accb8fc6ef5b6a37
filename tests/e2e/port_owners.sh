#!/usr/bin/env bash
# A port of the machine stays with its first owner: a program, the Ingress, a workload or a Service. Needs root.
web=${KUBUS_BIN:?}/../images/web.tar
[[ $EUID == 0 && -e $web ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network
address=192.0.2.10
mkdir "$work/www" "$work/front"
echo machine >"$work/www/index.html"
# listen PORT: starts a program of the machine.
listen() {
  python3 -m http.server "$1" --directory "$work/www" >/dev/null 2>&1 &
  eventually 20 machine get "$1"
}
get() { curl -fsS -m 3 --noproxy '*' "http://$address:$1/"; }
listen 22
ssh=$!
start_node --node a
kubus image import "$web" >/dev/null
for user in ann bob; do
  kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $user}}"
  kubus user create "$user" --role edit -n "$user" --kubeconfig "$work/$user.yaml" >/dev/null
done
as() { env -u KUBUS_STATE KUBECONFIG="$work/$1.yaml" "$bin/kubus" "${@:2}"; }
why() { as "$1" why "$2" | tr -s "\n " " "; }
serve() { echo "echo $1 >/tmp/index.html; exec httpd -f -p 8000 -h /tmp"; }
# deploy USER NAME HOST-PORT [WORD]: a Deployment that answers with the word, or else with the user's name.
deploy() {
  as "$1" apply -f - >/dev/null <<YAML
{apiVersion: apps/v1, kind: Deployment, metadata: {name: $2}, spec: {strategy: {type: Recreate}, selector: {matchLabels: {app: $2}},
  template: {metadata: {labels: {app: $2}}, spec: {terminationGracePeriodSeconds: 0,
    containers: [{name: c, image: "kubus.local/web:1", args: [-c, "$(serve "${4:-$1}")"], ports: [{containerPort: 8000, hostPort: $3}]}]}}}}
YAML
}
# service USER NAME PORT [MEMBER]: a Service for the Pods of the Deployment "site".
service() {
  as "$1" apply -f - <<<"{apiVersion: v1, kind: Service, metadata: {name: $2}, spec: {selector: {app: site}, ports: [{port: $3, targetPort: 8000}], ${4:-}}}"
}
publish() {
  cat >compose.yaml <<YAML
services:
  proxy:
    image: kubus.local/web:1
    command: [-c, '$(serve proxy)']
    ports: ["$1:8000"]
    stop_grace_period: 0s
YAML
}
record() { kubus get node a -o json | jq -r --arg key "kubus.io/$1" '.metadata.annotations[$key]'; }
# waiting NAMESPACE NAME: why the Deployment's Pods have no node.
waiting() { kubus get pods -n "$1" -l "app=$2" -o json | jq -r '.items[].status.conditions[]? | select(.reason == "Unschedulable").message'; }
cd "$work/front"

say "an administrator's proxy gets port 80 of a machine without Ingresses"
publish 80
kubus compose up >/dev/null
deploy ann site 8080
eventually 60 proxy get 80
eventually 60 ann get 8080

say "a program keeps its port"
publish 22
refuse "compose.yaml:5: the service proxy can't publish its port: on node a, port 22/TCP belongs to a program of the machine" as bob compose up
refuse "not found" kubus get deployment proxy -n bob
refuse "spec.externalIPs: on node a, port 22/TCP belongs to a program" service bob git 22 "externalIPs: [$address]"
refuse "hostPort: on node a, port 22/TCP belongs to a program" as bob apply -f - <<<'{apiVersion: v1, kind: Pod, metadata: {name: git},
  spec: {nodeName: a, containers: [{name: c, image: i, ports: [{containerPort: 1, hostPort: 22}]}]}}'
deploy bob git 22
# The Node never lists such a high port, so the kubelet must notice it.
listen 61022
deploy bob high 61022

say "a later Ingress learns who has its port"
service ann site 80 >/dev/null
as ann apply -f - >/dev/null <<<'{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: site}, spec: {defaultBackend: {service: {name: site, port: {number: 80}}}}}'

say "a workload keeps its port through a rollout"
deploy bob rival 8080
# Without a Pod behind the Service, `why` would soon report that instead.
deploy bob site 8089
eventually 60 bob get 8089
service bob rival 8080 "type: LoadBalancer" >/dev/null
eventually 30 "port 8080/TCP belongs to deployment/site in the namespace ann" waiting bob rival
# The quota prolongs the time without a Pod.
kubus apply -n ann -f - >/dev/null <<<'{apiVersion: v1, kind: ResourceQuota, metadata: {name: none}, spec: {hard: {pods: "0"}}}'
deploy ann site 8080 second
eventually 30 "port 8080/TCP belongs to deployment/site in the namespace ann" why bob service/rival
kubus delete resourcequota none -n ann >/dev/null
eventually 60 second get 8080
as bob delete service/rival deployment/site >/dev/null

owner="Port 80/TCP of node a belongs to deployment/proxy in the namespace front"
eventually 30 "$owner" as ann get problem ingress.site
eventually 30 "$owner" why ann ingress/site
eventually 30 "port 22/TCP belongs to a program of the machine" why bob deployment/git
eventually 30 "port 61022/TCP belongs to a program of the machine" as bob describe pods -l app=high
for port in 22 61022; do equal machine get $port; done
equal proxy get 80

say "node ports and host ports keep each other's numbers"
node_port() { as "$1" apply -f - <<<"{apiVersion: v1, kind: Service, metadata: {name: outer}, spec: {type: NodePort, ports: [{port: 80, nodePort: $2, protocol: ${3:-TCP}}]}}"; }
deploy ann api 30090
eventually 60 30090 record port-holders
for _ in new changed; do
  refuse "port 30090/TCP belongs to deployment/api in the namespace ann" node_port bob 30090
  node_port bob 30090 UDP >/dev/null
done
as bob delete service outer >/dev/null
node_port ann 30080 >/dev/null
publish 30080
refuse "port 30080/TCP belongs to service/outer in the namespace ann" as bob compose up
as ann delete deployment/api service/outer >/dev/null

say "an administrator reassigns ports"
refuse "write it like ports.kubus.io/80-TCP=machine" kubus annotate node a ports.kubus.io/80=machine
kubus annotate node a ports.kubus.io/80-TCP=machine ports.kubus.io/8080-TCP=bob/deployment/rival >/dev/null
eventually 60 bob get 8080
deploy ann site 8081 third
eventually 60 third get 80
eventually_gone 60 kubus get problem ingress.site -n ann
kubus annotate node a ports.kubus.io/80-TCP- ports.kubus.io/8080-TCP- >/dev/null
publish 80
refuse "belongs to the Ingress (publish another port or use an Ingress: in Compose that is \`x-kubus-domain: HOST\`)" as bob compose up

say "a port is free once its workload is gone, and a load balancer keeps it"
service ann balancer 8080 "type: LoadBalancer" >/dev/null
as bob delete deployment rival >/dev/null
eventually 60 third get 8080
eventually 20 ann/service/balancer record port-holders
deploy bob rival 8080
eventually 30 "belongs to service/balancer in the namespace ann" waiting bob rival

say "after a boot, a port waits for its program"
kubus down >/dev/null
kill $ssh
wait $ssh || true
python3 -m http.server 23 >/dev/null 2>&1 &
unshare --time --boottime="-$(cut -d . -f 1 /proc/uptime)" "$bin/kubus" up >/dev/null
eventually 30 "23/TCP" record port-listeners
expect "22/TCP * machine" record port-listeners
expect "belongs to a program" waiting bob git
listen 22
eventually 60 third get 80

say "without the setting, a conflict only opens a Problem"
kubus delete namespace front --wait=false >/dev/null
kubus patch clustersettings cluster --type merge -p '{"spec":{"exclusivePorts":false}}' >/dev/null
eventually 60 bob get 22
eventually 30 "Port 22/TCP of node a belongs to deployment/git in the namespace bob" kubus get clusterproblem node.a
say "ok ($SECONDS s)"
