#!/usr/bin/env bash
# Follows docs/guides/hetzner.md with Hetzner's cloud controller and a mock of its API. The lab has no way out.
# HCLOUD_CONTROLLER: the statically linked program of v1.35.0. HCLOUD_CHART: the folder of its chart. Needs Helm and kubectl.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/../machines/lab.sh"
source "$here/../guides/blocks.sh"
source "$here/checks.sh"
program=$(realpath "${HCLOUD_CONTROLLER:?}") chart=$(realpath "${HCLOUD_CHART:?}")
endpoint=http://127.0.0.1:8600/v1 public=203.0.113.10 visitor=203.0.113.50
export KUBECONFIG=$work/m1/kubeconfig
HCLOUD_TOKEN=$(printf '%064d' 0)
export HCLOUD_TOKEN

controller_log() { k logs -n kube-system -l app.kubernetes.io/instance=hccm --tail "${1:--1}"; }
show_logs() { [[ -n ${passed:-} ]] || { controller_log 40; tail -n 30 "$work/api.log"; }; }
trap 'end_lab show_logs' EXIT
# run HOST: runs the commands of the standard input there.
run() { on "$1" bash -ec "$(cat)"; }
# set_server NAME ADDRESS STATUS
set_server() { say "${*:2}" >"$work/server" && mv "$work/server" "$work/servers/$1"; }
fetch() { on "$1" curl -fsSk --noproxy '*' -m 3 "${@:2}"; }
api() { fetch m1 -H "Authorization: Bearer $HCLOUD_TOKEN" "$endpoint/$1" "${@:2}"; }
routes() { api networks/1 | jq -r '"<\([.network.routes[].gateway] | join(" "))>"'; }
targets() { api load_balancers/1 | jq -c '[.load_balancer.targets[].server.id]'; }
healthy() { say "<$(fetch cloud 'http://127.0.0.1:8404/;csv' | awk -F , '$1 == "port-443" && $18 == "UP" && /L7OK/ { print $2 }' | xargs)>"; }
# The load balancer takes the nodes in turn, and each node the Pods.
sees_visitor() {
  local scheme
  for scheme in http https; do
    eventually 20 "visitor $visitor" fetch visitor $scheme://$public/cgi-bin/client
    for _ in 1 2 3 4; do equal "visitor $visitor" fetch visitor $scheme://$public/cgi-bin/client; done
  done
}
use_router() {
  local range
  on "$1" ip route add 10.77.0.1 dev eth0
  for range in 10.0.0.0/8 default; do on "$1" ip route add $range via 10.77.0.1; done
}
# join_m2 [SED-COMMAND]
join_m2() {
  local join
  join=$(guide_block guides/hetzner 3 | run m1)
  guide_block guides/hetzner 4 | sed "s,--token .*…,--token ${join#*--token },; ${1:-}" | run m2
}

# `cloud` is the network's router and the load balancer. As at Hetzner, servers reach each other only through the router.
make_lan cloud m1 m2
make_network internet
make_host visitor
connect visitor eth0 internet $visitor/24
connect cloud eth1 internet $public/24
on cloud ip address add 10.77.0.100/24 dev eth0
on cloud sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.{all,eth0}.send_redirects=0
for number in 1 2; do
  on m$number ip -4 address flush dev eth0
  on m$number ip address add 10.77.0.$((number + 1))/32 dev eth0
  use_router m$number
done
mkdir "$work/servers"
set_server m1 10.77.0.2 running
nsenter --net="$lab/m1.net" "$here/hetzner_api.py" 8600 "$work" nsenter --net="$lab/cloud.net" "$(helper_path haproxy)" >"$work/api.log" 2>&1 &
eventually 10 "<>" routes
HCLOUD_TOKEN=wrong refuse 401 routes

step "the controller initializes the first node"
guide_block guides/hetzner 1 | run m1
is_uninitialized m1 10.77.0.2
entrypoint=/bin/hcloud-cloud-controller-manager
"$bin/kubus-image" --name kubus.local/hccm:1 --add "$program=$entrypoint" --entrypoint $entrypoint -o "$work/hccm.tar"
for image in "$work/hccm.tar" "$bin/../images/web.tar"; do expect imported on m1 kubus image import "$image"; done
cat >"$work/values.yaml" <<YAML
image: {repository: kubus.local/hccm, tag: "1"}
nodeSelector: {kubernetes.io/hostname: m1} # where the mock listens
env:
  HCLOUD_ENDPOINT: {value: "$endpoint"}
  HCLOUD_NETWORK_DISABLE_ATTACHED_CHECK: {value: "true"} # that check would call the metadata address
YAML
commands=$(guide_block guides/hetzner 2 | sed "s,hcloud-cloud-controller-manager --repo [^ ]*,$chart -f $work/values.yaml,")
expect values.yaml say "$commands"
run m1 <<<"$commands"
equal "<hcloud://2>" value .spec.providerID node m1

# Before the guide's third step, so that the load balancer must follow the new node.
step "a load balancer passes the visitor's address on"
guide_block guides/hetzner 5 | run m1
expect created k apply -f "$here/web.yaml"
eventually 60 "<$public>" ingress_status
eventually 30 "<m1>" healthy
sees_visitor
eventually 60 "<10.77.0.2>" routes
expect "initialized node m1" on m1 kubus logs -n kube-system deployment/hcloud-cloud-controller-manager
refuse 422 api load_balancers/1/actions/add_service -d '{"listen_port": 80}'

step "a new server gets its labels, addresses, route and visitors"
set_server m2 10.77.0.3 running
join_m2
eventually 60 "<10.77.0.3 m2 198.51.100.3>" value '.status.addresses[*].address' node m2
expect '"topology.kubernetes.io/region":"fsn1"' value .metadata.labels node m2
eventually 60 "<10.77.0.2 10.77.0.3>" routes
eventually 30 "<>" value .spec.taints node m2
pods_work
eventually 30 "<m1 m2>" ingress_endpoints
eventually 30 "<m1 m2>" healthy
sees_visitor
equal "<$public>" ingress_status
lacks forbidden controller_log
lab_rests

step "the controller gets its lease, which it takes as a DaemonSet"
expect upgraded on m1 helm upgrade hccm "$chart" -n kube-system --reuse-values --set kind=DaemonSet
eventually 90 "<m1_" value .spec.holderIdentity -n kube-system lease cloud-controller-manager

step "a server that is off keeps its Node and its access"
kill_host m2 eth0 lan
set_server m2 10.77.0.3 off
eventually 20 "<m1>" healthy
eventually 120 node.cloudprovider.kubernetes.io/shutdown value .spec.taints node m2
expect m2 k get nodecredential m2
sees_visitor

step "a deleted server loses both, and its route and target"
rm "$work/servers/m2"
eventually_gone 60 k get node m2
refuse "not found" k get nodecredential m2
eventually 60 "<10.77.0.2>" routes
eventually 30 "[2]" targets
equal "<m1>" ingress_endpoints
sees_visitor
lab_rests

step "a new server with that name gets visitors, once it has the forgotten option"
make_host m2
on m2 kubus down --force >/dev/null # removes the cgroups of the deleted server
mv "$work/m2" "$work/deleted"
connect m2 eth0 lan 10.77.0.4/32
use_router m2
set_server m2 10.77.0.4 running
join_m2 's/--ingress-proxy-protocol.*//'
eventually 60 "[2,4]" targets
expect Ready on m2 kubus up --restart --ingress-proxy-protocol 10.77.0.100/32
eventually 60 "<10.77.0.2 10.77.0.4>" routes
eventually 30 "<m1 m2>" healthy
pods_work
sees_visitor

step "the load balancer is deleted with its Service"
on m1 kubus backup "$work/backup.kubus" >/dev/null
expect deleted k delete service -n kube-system kubus-ingress --timeout 60s
refuse 404 targets
eventually_gone 20 k get endpointslice -n kube-system kubus-ingress
eventually 90 "<10.77.0.2 10.77.0.4>" ingress_status
lacks forbidden controller_log

step "a restored Service takes over the load balancer of its successor"
expect kubus-ingress on m1 kubus undo last -n kube-system --yes
eventually 60 "<m1 m2>" healthy
run m1 <<<"kubus down --force; kubus restore $work/backup.kubus --replace; kubus up" >/dev/null
expect labeled k label node m2 node.kubernetes.io/exclude-from-external-load-balancers=
eventually 120 "[2]" targets
sees_visitor
lacks SyncLoadBalancerFailed k get events -n kube-system
# The controller leaves the successor's uid in the label, and deletes only by that.
expect deleted k delete service -n kube-system kubus-ingress --timeout 60s
equal "[2]" targets
expect success api load_balancers/1 -X DELETE

step "the cloud can choose the private address"
guide_block guides/hetzner 5 | grep -v private-ipv4 | run m1
eventually 60 "<m1>" healthy
lacks Traceback cat "$work/api.log"
passed=yes
step ok
