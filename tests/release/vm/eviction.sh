#!/usr/bin/env bash
# A node that runs short of memory, then of disk space, evicts the Pod that uses them, and recovers.
source "$(dirname "$0")/lib.sh"
condition() { value node/guest ".status.conditions[] | select(.type == \"$1\") | .status"; }
volume="volumeMounts: [{name: v, mountPath: /v}]"

start_node_with_image
pod modest "sleep 1000"
running modest
memory=$(awk '/^MemAvailable:/ { print int($2 / 1024) - 300 }' /proc/meminfo)
kubus up --restart --kubelet-arg "eviction-hard=memory.available<${memory}Mi,nodefs.available<4Gi" \
  --kubelet-arg eviction-pressure-transition-period=1s >/dev/null

say "memory"
pod memory "busybox fallocate -l 500M /v/x; sleep 1000" "$volume" "volumes: [{name: v, emptyDir: {medium: Memory}}]"
eventually 60 "The node was low on resource: memory" value pod/memory .status.message
eventually 60 False condition MemoryPressure
running modest

say "disk"
pod disk "busybox fallocate -l 5G /v/x; sleep 1000" "$volume" "volumes: [{name: v, emptyDir: {}}]"
eventually 90 "The node was low on resource: ephemeral-storage" value pod/disk .status.message
eventually 60 False condition DiskPressure
pod later "sleep 1000"
running modest later
say ok
