#!/usr/bin/env bash
# The options of `up` for a node: its number of Pods, reserved resources, labels and taints.
source "$(dirname "$0")/lib.sh"

up() { kubus up --api-port 0 --bus-port 0 "$@"; }
node() { kubus get node hollow-0 -o "jsonpath={$1}"; }

say "wrong values create nothing"
refuse "253 addresses" up --hollow 1 --max-pods 254
refuse "253 addresses" up --hollow 1 --kubelet-arg max-pods=254
refuse "cpu=32 leaves nothing for Pods" up --hollow 1 --system-reserved cpu=16 --kube-reserved cpu=16
refuse "memory=1073741824Mi leaves nothing for Pods" up --system-reserved memory=1Pi
refuse "kubus label node" up --hollow 1 --node-label node-role.kubernetes.io/worker=
refuse "KEY[=VALUE]:EFFECT" up --hollow 1 --node-taint gpu
refuse "runs no Pods" up --no-node --node-taint gpu:NoSchedule
[[ ! -e $KUBUS_STATE/config.json ]] || { say "FAILED: a refused command left settings"; exit 1; }

say "the first version of the Node has the labels and taints"
up --hollow 1 --max-pods 1 --system-reserved cpu=1,memory=6Gi --kube-reserved cpu=500m \
  --node-label kept=1,edited=1 --node-label dropped=1,changed=1,adopted=1 \
  --node-taint gpu=yes:NoSchedule --node-taint lifted:NoSchedule >/dev/null
first=$(kubus events nodes --only created -o json)
for text in '"gpu"' '"dropped"'; do expect "$text" say "$first"; done
equal 1 node .status.allocatable.pods
equal 30500m node .status.allocatable.cpu
equal 250Gi node .status.allocatable.memory

say "the node rejects a Pod beyond its maximum"
pod() { printf '{"apiVersion":"v1","kind":"Pod","metadata":{"name":"%s"},"spec":{"nodeName":"hollow-0","containers":[{"name":"c","image":"x"}]}}' "$1"; }
pod a >"$work/a.json"
eventually 20 created kubus apply -f "$work/a.json"
eventually 20 Running field a status.phase
kubus apply -f - < <(pod b) >/dev/null
eventually 20 OutOfpods field b status.reason

say "changed options apply, and leave the changes of an administrator alone"
kubus label node hollow-0 --overwrite edited=admin adopted=admin changed=admin >/dev/null
kubus patch node hollow-0 --type merge -p '{"spec":{"taints":[{"key":"gpu","value":"yes","effect":"NoSchedule"}]}}' >/dev/null
expect "kubus taint node NAME gpu:NoSchedule-" kubus up --restart --max-pods 200 --system-reserved off \
  --node-label kept=1,edited=1,changed=2,new=1 --node-taint lifted:NoSchedule,edge:PreferNoSchedule
eventually 20 200 node .status.allocatable.pods
equal 31500m node .status.allocatable.cpu
for label in kept=1 edited=admin adopted=admin changed=2 new=1; do equal "${label#*=}" node ".metadata.labels.${label%=*}"; done
lacks dropped node .metadata.labels
eventually 20 edge node .spec.taints
expect gpu node .spec.taints
lacks lifted node .spec.taints

say "a deleted Node returns with the Pod range that its runtime has"
range=$(node .spec.podCIDR)
for _ in 1 2; do # after a restart, the store offers the lowest range first
  kubus delete node hollow-0 >/dev/null
  eventually 20 "$range" node .spec.podCIDR
done
