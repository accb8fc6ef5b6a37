#!/usr/bin/env bash
# Problems open and close with what a simulated node, the scheduler and the store report, and follow the roles.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
problems() { k get problems -A -o jsonpath='[{range .items[*]}{.metadata.name}={.spec.reason} {end}]' "$@"; }
# workload KIND NAME ANNOTATIONS FIELDS: two Pods with these fields in their spec.
workload() {
  kubus apply -n shop -f - >/dev/null <<YAML
apiVersion: apps/v1
kind: $1
metadata: {name: $2}
spec:
  replicas: 2
  selector: {matchLabels: {app: $2}}
  template: {metadata: {labels: {app: $2}, annotations: {$3}}, spec: {containers: [{name: c, image: i}], $4}}
YAML
}

say "One Problem for each broken workload"
k create namespace shop >/dev/null
workload Deployment sound '' ''
workload Deployment crashes 'kubus.io/fake-exit: 1 after 0s' ''
workload Deployment far '' 'nodeSelector: {zone: moon}'
workload StatefulSet refused '' 'priorityClassName: absent'
k create service clusterip typo --tcp 80 -n shop >/dev/null
all="[deployment.crashes=Crashing deployment.far=Unschedulable service.typo=NoBackends statefulset.refused=PodsRefused ]"
eventually 60 "$all" problems
eventually 30 "Pods crash. None serves" k get problems -A

say "Viewers read them, but not those of nodes, and nobody writes them"
k create clusterrolebinding ann --clusterrole view --user ann >/dev/null
k create rolebinding bob --clusterrole admin --user bob -n shop >/dev/null
equal "$all" problems --as ann
refuse forbidden k get clusterproblems --as ann
expect deployment.far k get problems -n shop --as bob
refuse forbidden k delete problem deployment.far -n shop --as bob

say "They end with their cause, or with their namespace"
k label node hollow-0 zone=moon >/dev/null
eventually 60 "[deployment.crashes=Crashing service.typo=NoBackends statefulset.refused=PodsRefused ]" problems
k delete namespace shop --timeout 60s >/dev/null
equal "[]" problems
