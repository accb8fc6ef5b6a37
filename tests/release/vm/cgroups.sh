#!/usr/bin/env bash
# Containers on cgroups v2 beside systemd, on a machine with swap: limits, resizing, OOM kills and usage figures.
# usage: cgroups.sh [HANDLER]   the runtime of the Pods; default: runc
source "$(dirname "$0")/lib.sh"
handler=${1:-runc}
class="runtimeClassName: chosen"
setting() { inside "$1" "cat /sys/fs/cgroup/$2"; }
resize() { k patch pod "$1" --subresource resize -p "{\"spec\":{\"containers\":[{\"name\":\"c\",\"resources\":$2}]}}" >/dev/null; }
ended() { value "pod/$1" '.status.containerStatuses[0].state.terminated | "\(.reason) \(.exitCode)"'; }
fill="busybox dd if=/dev/zero of=/dev/null count=1 bs"

equal cgroup2fs stat -f -c %T /sys/fs/cgroup
fallocate -l 256M /scratch/swap
chmod 600 /scratch/swap
mkswap -q /scratch/swap
swapon /scratch/swap
start_node_with_image
kubus apply -f - >/dev/null <<<"{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: chosen}, handler: $handler}"

say "limits"
pod sized "sleep 1000" "resources: {requests: {cpu: 100m, memory: 16Mi}, limits: {cpu: 200m, memory: 32Mi}}" "$class"
pod free "sleep 1000" "" "$class"
running sized free
id=$(value pod/sized '.status.containerStatuses[0].containerID | ltrimstr("containerd://")')
expect '"running"' "$handler" --root "$KUBUS_STATE/containerd/${handler/crun/state/crun}/k8s.io" state "$id"
systemctl daemon-reload # systemd writes its own cgroups again
equal "20000 100000" setting sized cpu.max
equal 4 setting sized cpu.weight
equal 33554432 setting sized memory.max
equal 0 setting sized memory.swap.max
equal max setting free memory.max
equal 0 setting free memory.swap.max
equal 1000 inside free "cat /proc/1/oom_score_adj"

say "resizing in place"
resize sized '{"requests":{"cpu":"200m"},"limits":{"cpu":"300m","memory":"96Mi"}}'
eventually 20 96Mi value pod/sized .status.containerStatuses[0].resources.limits.memory
equal "30000 100000" setting sized cpu.max
equal 8 setting sized cpu.weight
equal 100663296 setting sized memory.max
equal 0 setting sized memory.swap.max
expect "1+0 records out" inside sized "$fill=64M"
resize sized '{"limits":{"memory":"24Mi"}}'
eventually 20 24Mi value pod/sized .status.containerStatuses[0].resources.limits.memory
equal 25165824 setting sized memory.max
equal 0 setting sized memory.swap.max

say "a container that exceeds its limit, or its Pod's, is killed with all its processes"
pod alone "exec $fill=64M" "resources: {limits: {memory: 32Mi}}" "$class"
pod parent "$fill=64M; sleep 1000" "resources: {limits: {memory: 32Mi}}" "$class"
pod whole "exec $fill=64M" "" "$class, resources: {limits: {memory: 32Mi}}"
for name in alone parent whole; do eventually 60 "OOMKilled 137" ended "$name"; done

say "usage: 64 MiB in memory, and a CPU that is throttled"
pod busy "busybox dd if=/dev/zero of=/v/x bs=1M count=64; echo filled; while :; do :; done" \
  "resources: {limits: {cpu: 100m, memory: 128Mi}}, volumeMounts: [{name: v, mountPath: /v}]" "$class, volumes: [{name: v, emptyDir: {medium: Memory}}]"
eventually 60 filled kubus logs busy
figures() { "$@" | awk '$1 == "busy" { print ($2 + 0 >= 80 && $2 + 0 <= 120 && $3 + 0 >= 64 && $3 + 0 <= 70 ? "plausible" : $0) }'; }
eventually 40 plausible figures kubus top pods
eventually 40 plausible figures k top pods

say "a limit below the usage isn't applied"
resize busy '{"requests":{"memory":"32Mi"},"limits":{"memory":"32Mi"}}'
eventually 20 Error value pod/busy '.status.conditions[] | select(.type == "PodResizeInProgress") | .reason'
equal 134217728 setting busy memory.max

say "down removes the cgroups"
kubus down --force >/dev/null
equal "" find /sys/fs/cgroup -maxdepth 1 -name k8s.io -o -name kubus
say ok
