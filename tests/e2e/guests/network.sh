# shellcheck shell=bash disable=SC2154
# A part of guests.sh: the Pods of a guest and of the nodes share one network.

# net_pod NAME PLACEMENT: prints a Pod that answers with its name and the client's address, and its Service.
net_pod() {
  cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $1, labels: {app: $1}}
spec: {$2, terminationGracePeriodSeconds: 0, containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, 'mkdir -p /www/cgi-bin;
  printf "#!/bin/sh\necho; echo $1 sees \\\${REMOTE_ADDR##*:}\n" >/www/cgi-bin/who; chmod +x /www/cgi-bin/who; exec httpd -f -p 8080 -h /www']}]}
---
apiVersion: v1
kind: Service
metadata: {name: $1}
spec: {type: NodePort, selector: {app: $1}, ports: [{port: 8080}]}
YAML
}
net() { k -n net "$@"; }
# net_ask POD HOST [PORT]: prints the answer that the Pod gets from there.
net_ask() { net exec "$1" -- sh -c "printf 'GET /cgi-bin/who HTTP/1.0\r\nHost: net.test\r\n\r\n' | nc -w 3 $2 ${3:-8080} || true"; }
net_port() { net get service "$1" -o 'jsonpath={.spec.ports[0].nodePort}'; }
net_dns_nodes() { k -n kube-system get endpointslice kube-dns-for-guests -o 'jsonpath=<{.endpoints[*].nodeName}>'; }
net_guest_dns() { echo "<$(on g1 sh -c 'nft list ruleset; iptables-save' 2>/dev/null | grep -oP '10\.244\.[0-9]+(?=\.1[ .:]+4253)' | sort -u).0/24>"; }
net_range() { k get node "$1" -o 'jsonpath=<{.spec.podCIDR}>'; }

say "the guest's Pods and the nodes' Pods see each other's addresses, also through Services and their names"
k create namespace net >/dev/null
{ net_pod ours "nodeName: n1"; net_pod theirs "$to_guest"; } | net apply -f - >/dev/null
net create ingress theirs --rule 'net.test/*=theirs:8080' >/dev/null
net wait pod --all --for condition=Ready --timeout 60s >/dev/null
net_ours=$(net get pod ours -o 'jsonpath={.status.podIP}')
net_theirs=$(net get pod theirs -o 'jsonpath={.status.podIP}')
for target in "$net_ours" ours; do eventually 20 "ours sees $net_theirs" net_ask theirs "$target"; done
for target in "$net_theirs" theirs; do eventually 20 "theirs sees $net_ours" net_ask ours "$target"; done
eventually 20 "ours sees" net_ask theirs 10.77.0.2 "$(net_port ours)"
eventually 20 "theirs sees" net_ask ours 10.77.0.3 "$(net_port theirs)"
for target in "kubernetes.default 443" "kube-dns.kube-system 53"; do net exec theirs -- sh -c "nc -w 3 $target </dev/null"; done
eventually 20 "theirs sees" net_ask theirs 10.77.0.1 80
refuse refused on g1 busybox nc -w 1 10.77.0.1 4253
# The nodes probe only what has the protocol 107.
expect 10.77.0.3 on n1 ip route show proto 108

say "the guest reads only the routes of other Nodes, and no annotation changes them"
# Prints what the guest gets in a watch while a Node changes.
net_watch() {
  as_guest g1 get --raw "/api/v1/nodes?watch=1&timeoutSeconds=2" | {
    read -r
    k annotate --overwrite node n2 flannel.alpha.coreos.com/public-ip=10.77.0.3 try=$RANDOM >/dev/null
    tee "$work/net-live"
  }
}
eventually 20 MODIFIED net_watch
as_guest g1 get --raw "/api/v1/nodes?watch=1&timeoutSeconds=1&resourceVersion=1" >"$work/net-missed"
as_guest g1 get --raw /api/v1/nodes >"$work/net-list"
for answer in live missed list; do
  expect 'public-ip":"10.77.0.2"' cat "$work/net-$answer"
  lacks kubernetes.io/hostname cat "$work/net-$answer"
done
for query in limit=1 "watch=1&resourceVersion=1"; do refuse Forbidden as_guest g1 get --raw "/api/v1/nodes?$query&labelSelector=a"; done

say "a policy on a node holds for the guest's Pods"
net apply -f - >/dev/null <<YAML
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: friends}
spec:
  podSelector: {matchLabels: {app: ours}}
  ingress: [{from: [{podSelector: {matchLabels: {friend: "yes"}}}]}]
  egress: [{to: [{podSelector: {matchLabels: {friend: "yes"}}}]}]
YAML
eventually 20 "timed out" net_ask theirs ours
expect "timed out" net_ask ours theirs
net label pod theirs friend=yes >/dev/null
eventually 20 "ours sees" net_ask theirs ours
eventually 20 "theirs sees" net_ask ours theirs

say "networks that a guest can't use are refused"
net_store=$(pid_on n1 store)
refuse "exclude each other" n1 up --restart --network wireguard
equal "$net_store" pid_on n1 store
refuse "exclude each other" k annotate --overwrite namespace kube-system kubus.io/pod-network=wireguard
refuse "only one Pod range" n1 range add 10.250.0.0/16
refuse "Ethernet segment" n1 node invite far --address 10.78.0.3 --dir "$work/far"

say "the guest's DNS follows the nodes, and a node that stops suiting it causes a Problem"
# Nobody could report the death of n1.
equal "<n2>" net_dns_nodes
on n2 kubus up --restart --network vxlan >/dev/null
eventually 20 "n2 has --network vxlan" n1 why node/g1
eventually 20 NodeNotReady k get clusterproblems
eventually 20 "<n1>" net_dns_nodes
on n2 kubus up --restart --network auto >/dev/null
eventually 20 "$(net_range n2)" net_guest_dns
cut_cable n2 eth0 lan
eventually 60 "$(net_range n1)" net_guest_dns
expect "ours sees" net_ask theirs ours
plug_cable n2 eth0 lan
eventually 60 "<n2>" net_dns_nodes
k delete namespace net --wait=false >/dev/null
