#!/usr/bin/env bash
# `--cloud-provider external` on two machines. kubectl makes the writes of the vendor's controller; hetzner.sh runs a real one.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/../machines/lab.sh"
source "$here/../guides/blocks.sh"
source "$here/checks.sh"

# set_status JSON ARGUMENT…
set_status() { expect patched k patch "${@:2}" --subresource status --type merge -p "{\"status\": $1}"; }
initialize() { expect patched k patch node "$1" --type merge -p "{\"spec\": {\"providerID\": \"vendor://$1\", \"taints\": null}}"; }
why() { on m1 kubus why "$@" || true; }
# report TYPE REASON: creates an Event about the Ingress' Service.
report() {
  local uid
  uid=$(k get service -n kube-system kubus-ingress -o 'jsonpath={.metadata.uid}')
  expect created k create -n kube-system -f - <<YAML
apiVersion: v1
kind: Event
metadata: {generateName: report-}
involvedObject: {apiVersion: v1, kind: Service, namespace: kube-system, name: kubus-ingress, uid: $uid}
type: $1
reason: $2
message: the vendor says $2
YAML
}

make_lan m1 m2 balancer
options=(--ingress on --ingress-proxy-protocol 10.77.0.3/32)
on m1 kubus up --address 10.77.0.1 --cloud-provider external --schedulable --load-balancer-range 10.77.0.200/30 "${options[@]}" >/dev/null
read -ra join <<<"$(on m1 kubus token create)"
on m2 "${join[@]}" "${options[@]}" >/dev/null
is_uninitialized m1 10.77.0.1
is_uninitialized m2 10.77.0.2

step "what waits for the controller names it"
expect imported on m1 kubus image import "$bin/../images/web.tar"
expect created k apply -f "$here/web.yaml"
expect created k run early --image kubus.local/web:1
eventually 20 "missing or failing cloud controller" why pod/early
for subject in node/m1 daemonset/web pod/early; do eventually 10 "waits for the cloud controller" why $subject; done
expect deleted k delete pod early

step "a node works although the vendor lists its address as an external one"
for node in m1 m2; do initialize $node; done
set_status '{"addresses": [{"type": "ExternalIP", "address": "10.77.0.2"}, {"type": "ExternalIP", "address": "2001:db8::2"},
  {"type": "InternalIP", "address": "10.78.0.2"}, {"type": "Hostname", "address": "server-2"}]}' node m2
expect "No problem" on m1 kubus why node/m1
pods_work
equal "<10.77.0.2 10.77.0.2 2001:db8::2 10.78.0.2 server-2>" value '.status.addresses[*].address' node m2

step "Kubus serves its own class, and leaves the vendor its Services and its lease"
expect created on m1 bash -ec "$(guide_block guides/hetzner 5)"
expect created k apply -f - <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: own}
spec: {type: LoadBalancer, loadBalancerClass: kubus.io/local, ports: [{port: 81}]}
YAML
eventually 20 10.77.0.20 value .status service own
equal "<>" value .metadata.finalizers -n kube-system service kubus-ingress
lacks kubus-ingress k get events -n kube-system
lacks "isn't connected" cat "$work/m1/logs/cloud.log"
refuse "not found" k get lease -n kube-system cloud-controller-manager
expect 10.77.0.20 k get loadbalanceraddresses
lacks "give up" on m1 kubus plan delete service/own
lacks "give up" on m1 kubus plan delete -n kube-system service/kubus-ingress # it has no address yet
expect patched k patch service own -p '{"spec": {"type": "ClusterIP"}}'
eventually 10 "<>" value '.items[*].metadata.name' loadbalanceraddresses

step "the load balancer reaches the Ingress, whose status has its address"
eventually 20 "<m1 m2>" ingress_endpoints
port=$(k get service -n kube-system kubus-ingress -o 'jsonpath={.spec.ports[0].nodePort}')
eventually 20 "visitor 10.77.0.3" on balancer curl -sS --noproxy '*' -m 3 --haproxy-protocol "http://10.77.0.2:$port/cgi-bin/client"
set_status '{"loadBalancer": {"ingress": [{"ip": "2001:db8::10"}, {"ip": "203.0.113.10"}]}}' -n kube-system service kubus-ingress
eventually 10 "<203.0.113.10>" ingress_status
version=$(value .metadata.resourceVersion ingress web)
KUBUS_STATE=$work/m2 kill_component ingress
lab_rests
equal "$version" value .metadata.resourceVersion ingress web

step "a plan warns of the load balancer's loss, and its failures are explained"
refuse "would give up its load balancer" on m1 kubus plan delete -n kube-system service/kubus-ingress --strict
plan=$(guide_block guides/hetzner 5 | sed 's/kubus apply/kubus plan/')
expect "would give up its load balancer" on m1 bash -ec "${plan/LoadBalancer/NodePort}"
lacks "give up" on m1 bash -ec "${plan/fsn1/nbg1}"
report Warning SyncLoadBalancerFailed
expect "the vendor says SyncLoadBalancerFailed" why -n kube-system service/kubus-ingress
report Normal EnsuredLoadBalancer
expect "No problem" why -n kube-system service/kubus-ingress

step "the guide's quota refuses load balancers"
KUBECONFIG=$work/m1/kubeconfig expect created on m1 bash -ec "$(guide_block guides/hetzner 6)"
eventually 10 services.loadbalancers value .status.used quota no-load-balancers
refuse "exceeded quota" k create service loadbalancer paid --tcp 80
refuse "exceeded quota" k patch service web -p '{"spec": {"type": "LoadBalancer"}}'

step "a Ready node that is deleted keeps its access"
expect deleted k delete daemonset web --cascade=foreground
expect deleted k delete node m2
eventually 10 uninitialized value .spec.taints node m2
initialize m2

step "the machine of a deleted server loses its access"
on m2 kubus down --force >/dev/null
set_status '{"conditions": [{"type": "Ready", "status": "Unknown"}]}' node m2
expect deleted k delete node m2 --dry-run=server
expect m2 k get nodecredential m2
expect deleted k delete node m2
refuse "not found" k get nodecredential m2
eventually 10 "<m1>" ingress_endpoints

step "a Service keeps the address that it got from the range before there was a vendor"
expect patched k patch -n kube-system service kubus-ingress -p '{"spec": {"type": "NodePort"}}'
on m1 kubus up --restart --cloud-provider off >/dev/null
expect created k create service loadbalancer earlier -n kube-system --tcp 82
eventually 20 10.77.0.20 value .status -n kube-system service earlier
on m1 kubus up --restart --cloud-provider external >/dev/null
lab_rests
expect 10.77.0.20 k get loadbalanceraddresses
expect 10.77.0.20 value .status -n kube-system service earlier
step ok
