# shellcheck shell=bash disable=SC2154
# Shared by the tests of `--cloud-provider external`, whose machines are m1 and m2. Source it after ../machines/lab.sh.

k() { on m1 kubectl --kubeconfig "$work/m1/kubeconfig" "$@"; }
step() { say "[$SECONDS s] $*"; }
# value PATH ARGUMENT…: prints that part of an object in angle brackets, so that a check matches all of it.
value() { k get "${@:2}" -o "jsonpath=<{$1}>"; }
ingress_endpoints() { value '.endpoints[*].nodeName' -n kube-system endpointslice kubus-ingress; }
ingress_status() { value '.status.loadBalancer.ingress[*].ip' ingress web; }
# web_pod NODE PATH
web_pod() { k get pods -l app=web --field-selector "spec.nodeName=$1" -o "jsonpath={.items[0]$2}"; }

# is_uninitialized NODE ADDRESS
is_uninitialized() {
  equal "<true>" value '.spec.taints[?(@.key=="node.cloudprovider.kubernetes.io/uninitialized")].value' node "$1"
  equal "<$2>" value '.metadata.annotations.alpha\.kubernetes\.io/provided-node-ip' node "$1"
}
# Checks logs, exec and the network between the Pods of both nodes.
pods_work() {
  local node pod
  for node in m1 m2; do eventually 60 Running web_pod $node .status.phase; done
  pod=$(web_pod m2 .metadata.name)
  eventually 10 started k logs "$pod"
  eventually 20 visitor k exec "$pod" -- busybox timeout 3 busybox wget -qO- "http://$(web_pod m1 .status.podIP):8080/cgi-bin/client"
}
