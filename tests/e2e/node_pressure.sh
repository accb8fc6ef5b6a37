#!/usr/bin/env bash
# A node under pressure, by thresholds that any machine crosses: evictions, the taint, rejected Pods, and its recovery.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
images=$bin/../images

pod() { # NAME PRIORITY-CLASS
  kubus apply -f - >/dev/null <<<"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"$1\",\"namespace\":\"default\"},\"spec\":{\"priorityClassName\":\"$2\",\"nodeName\":\"$node\",\"containers\":[{\"name\":\"c\",\"image\":\"kubus.local/web:1\",\"command\":[\"sleep\",\"1000\"]}]}}"
}

start_node
expect imported kubus image import "$images/web.tar"
node=$(kubus get nodes -o name | sed 's/.*\///')
pod web ""
pod vital system-node-critical
eventually 30 Running kubus get pod web
eventually 30 Running kubus get pod vital

say "a threshold that memory always crosses"
kubus up --restart --kubelet-arg 'eviction-hard=memory.available<100%' --kubelet-arg eviction-pressure-transition-period=1s >/dev/null
eventually 30 "The node was low on resource: memory" field web status.message
expect Running kubus get pod vital
expect Evicted field web status.reason
expect Failed field web status.phase
expect TerminationByKubelet kubus get pod web -o json
eventually 20 KubeletHasInsufficientMemory kubus get node "$node" -o json
eventually 20 node.kubernetes.io/memory-pressure kubus get node "$node" -o json
pod late ""
eventually 20 "Pod was rejected: The node had condition: [MemoryPressure]" field late status.message

say "recovery"
kubus up --restart --kubelet-arg 'eviction-hard=memory.available<1Mi' >/dev/null
eventually 30 KubeletHasSufficientMemory kubus get node "$node" -o json
pod again ""
eventually 30 Running kubus get pod again
expect stopped kubus down --force
say "ok"
