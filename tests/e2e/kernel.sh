#!/usr/bin/env bash
# A machine on which no Pod can start: `up`, `doctor` and the Node say why, and the node is Ready after the repair.
source "$(dirname "$0")/lib.sh"
((EUID == 0)) || { say "needs root"; exit 77; }
[[ $(readlink /proc/self/ns/mnt) != "$(readlink "/proc/$PPID/ns/mnt")" ]] || { say "changes mounts: run it with tests/e2e/isolated"; exit 77; }
up=(up --api-port 0 --bus-port 0)
ready() { kubus get nodes -o json | jq -r '.items[0].status.conditions[] | select(.type == "Ready") | "\(.status) \(.message)"'; }
hide_cgroups() { mount -t tmpfs none /sys/fs/cgroup; }
lack="no cgroups are mounted at /sys/fs/cgroup"

say "a new cluster is refused without cgroups"
hide_cgroups
refuse "$lack; remedy: run \`mount -t cgroup2" kubus "${up[@]}"
refuse "$lack; remedy: run \`mount -t cgroup2" kubus join 192.0.2.10 --token abc123.0123456789abcdef --ca-hash "sha256:$(printf '%064d' 0)"
umount /sys/fs/cgroup

say "up says why the node isn't Ready"
kubus "${up[@]}" --wait 0 --kubelet-arg "pause-archive=$work/pause.tar" >/dev/null
eventually 60 "can't read $work/pause.tar" ready
refuse "can't read $work/pause.tar" kubus up --wait 5
cp "$bin/../images/pause.tar" "$work"
eventually 30 True ready

say "an existing cluster starts without cgroups, and its node is not Ready"
kubus down >/dev/null
hide_cgroups
expect "$lack" kubus up --wait 0
eventually 30 "False no Pod can start: $lack; remedy:" ready
refuse "PROBLEM  system         $lack" kubus doctor
umount --lazy /sys/fs/cgroup
eventually 30 True ready
eventually 30 "system" kubus doctor
say ok
