#!/usr/bin/env bash
# Huge pages: the node's capacity, volumes of them, and the limits of containers.
source "$(dirname "$0")/lib.sh"
volume="volumeMounts: [{name: v, mountPath: /v}]"
limits() { echo "resources: {limits: {memory: 32Mi, hugepages-2Mi: $1}}"; }
free_pages() { echo "$(cat /sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages) free"; }

echo 64 >/proc/sys/vm/nr_hugepages
mkdir /scratch/huge
mount -t hugetlbfs none /scratch/huge
start_node_with_image

say "the node offers its huge pages, and not as memory too"
equal 128Mi value node/guest '.status.allocatable["hugepages-2Mi"]'
kept() { value node/guest '.status | .capacity.memory, .allocatable.memory' | numfmt --from=iec-i | xargs | awk '{ print ($1 - $2 > 228 * 2^20) }'; }
equal 1 kept # the pages, and at least 100 MiB for the system

say "a container gets pages up to its limit"
pod user "until [ -e /end ]; do sleep 1; done" "$(limits 8Mi), $volume" "volumes: [{name: v, emptyDir: {medium: HugePages}}]"
pod none "sleep 1000" "$volume" "volumes: [{name: v, hostPath: {path: /scratch/huge, type: Directory}}]"
running user none
expect "/v hugetlbfs" inside user "cat /proc/mounts"
inside user "busybox fallocate -l 8M /v/x"
equal "60 free" free_pages
refuse "No space left" inside user "busybox fallocate -l 2M /v/y"
refuse "No space left" inside none "busybox fallocate -l 2M /v/y"

say "resizing keeps the limit"
k patch pod user --subresource resize -p '{"spec":{"containers":[{"name":"c","resources":{"limits":{"memory":"64Mi"}}}]}}' >/dev/null
eventually 20 67108864 inside user "cat /sys/fs/cgroup/memory.max"
equal 8388608 inside user "cat /sys/fs/cgroup/hugetlb.2MB.max"

say "a Pod gets the pages of another when that has finished"
pod large "busybox fallocate -l 128M /v/x" "$(limits 128Mi), $volume" "volumes: [{name: v, emptyDir: {medium: HugePages-2Mi}}]"
eventually 20 "Insufficient hugepages-2Mi" value pod/large .status.conditions
inside user "echo > /end" || true # the container may end before the command
eventually 60 Succeeded value pod/large .status.phase
eventually 20 "64 free" free_pages
say ok
