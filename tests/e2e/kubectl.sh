#!/usr/bin/env bash
# kubectl's verbs on a cluster without nodes.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
manifest() { # KIND NAME REPLICAS IMAGE
  printf 'apiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec:\n  replicas: %s\n  selector: %s\n' \
    "$([[ $1 == Deployment ]] && echo apps/v1 || echo v1)" "$1" "$2" "$3" \
    "$([[ $1 == Deployment ]] && echo "{matchLabels: {app: $2}}" || echo "{app: $2}")"
  printf '  template:\n    metadata: {labels: {app: %s}}\n    spec: {containers: [{name: c, image: "%s", ports: [{containerPort: 6379}]}]}\n' "$2" "$4"
}

say "what the cluster is"
expect apps/v1 k api-versions
grep -qx v1 <(k api-versions) || { say "FAILED: api-versions lacks v1"; exit 1; }
expect "is running at" k cluster-info
expect "Server Version: v" k version
expect '"gitVersion": "v' k version -o json

say "a ReplicationController is created, described, exposed, scaled and deleted"
expect created k create -f - < <(manifest ReplicationController old 2 web:1)
eventually 10 pod/old- k get pods -o name
eventually 10 "2 current / 2 desired" k describe rc old
for text in "Name: " "Namespace:    default" "Selector:     app=old" web:1 "SuccessfulCreate"; do
  eventually 10 "$text" k describe rc old
done
first_pod() { k get pods -l app=old -o 'jsonpath={.items[0].metadata.name}'; }
pod=$(first_pod)
for text in "Name: " "Labels: " ReplicationController/old "Image: " "QoS Class: " "FailedScheduling"; do
  eventually 10 "$text" k describe pod "$pod"
done
expect exposed k expose rc old --name first --port 1234 --target-port 6379
expect exposed k expose service first --name second --port 2345 --target-port 6379
expect "2345 6379" k get service second -o 'jsonpath={.spec.ports[0].port} {.spec.ports[0].targetPort}'
expect scaled k scale rc old --replicas 1
eventually 10 1 k get rc old -o 'jsonpath={.status.replicas}'
expect scaled k scale rc old --replicas 3
eventually 10 3 k get rc old -o 'jsonpath={.status.replicas}'

say "Pods are created, labelled, patched and replaced"
expect "pod/lone created" k run lone --image web:1 --restart Never
expect Never k get pod lone -o 'jsonpath={.spec.restartPolicy}'
expect labeled k label pod lone testing=value
expect value k get pod lone -L testing
expect labeled k label pod lone testing-
[[ -z $(k get pod lone -o 'jsonpath={.metadata.labels.testing}') ]] || { say "FAILED: the label is left"; exit 1; }
expect patched k patch pod "$(first_pod)" -p '{"metadata":{"annotations":{"x":"y"}}}'
expect "x:y" k get pods -l app=old -o 'jsonpath={range .items[*]}x:{.metadata.annotations.x} {end}'
eventually 20 PodScheduled k get pod lone -o 'jsonpath={.status.conditions[*].type}' # a later write would be a conflict
k get pod lone -o json | sed 's/web:1/web:2/' >"$work/pod.json"
expect replaced k replace -f "$work/pod.json"
expect web:2 k get pod lone -o 'jsonpath={.spec.containers[0].image}'

say "dry runs and differences change nothing"
expect "pod/lone patched" k patch pod lone --dry-run=server -p '{"spec":{"containers":[{"name":"lone","image":"web:3"}]}}'
expect web:2 k get pod lone -o 'jsonpath={.spec.containers[0].image}'
expect created k apply -f - < <(manifest Deployment site 1 web:1)
code=0
difference=$(k diff -f - < <(manifest Deployment site 1 web:9)) || code=$?
[[ $code == 1 && $difference == *"+"*"image: web:9"* ]] || { say "FAILED: diff ends with $code and says $difference"; exit 1; }
expect web:1 k get deployment site -o 'jsonpath={.spec.template.spec.containers[0].image}'

say "kubectl proxy"
kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" proxy --port 0 >"$work/proxy" &
eventually 10 "Starting to serve on 127.0.0.1:" cat "$work/proxy"
expect '"kind":"APIVersions"' curl -sS -m 5 "http://$(sed -n 's/.*serve on //p' "$work/proxy")/api/"
kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" proxy --unix-socket "$work/socket" >"$work/proxy2" &
eventually 10 "Starting to serve on $work/socket" cat "$work/proxy2"
expect '"kind":"APIVersions"' curl -sS -m 5 --unix-socket "$work/socket" http://localhost/api/

expect deleted k delete rc old
eventually 20 "No resources found" k get pods -l app=old
say "ok"
