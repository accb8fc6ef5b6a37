#!/usr/bin/env bash
# `kubus doctor` reports a large disk when its node warns, and no earlier. The disk is a sparse file.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
disk=$KUBUS_STATE/kubelet
mkdir -p "$disk"
mkfs.ext4 -q -m 0 -N 10000 -O ^has_journal "$work/disk" 500G >/dev/null
mount -o loop "$work/disk" "$disk" || { say "needs loop devices"; exit 77; }
trap 'rc=$?; set +e; kubus down --force >/dev/null 2>&1; umount -ql "$disk"; (exit $rc); cleanup' EXIT
leave_free() { rm -f "$disk/filler" && fallocate -l "$((500 - $1))G" "$disk/filler"; } # GIB
doctor() { kubus doctor || true; }

say "with 30 of 500 GiB free, neither warns"
leave_free 30
start_node
expect KubeletHasNoDiskPressure kubus get nodes -o json
expect "ok       disk" doctor

say "with 15 GiB, both warn"
leave_free 15
eventually 30 KubeletDiskNearlyFull kubus get nodes -o json
refuse "$disk has only" kubus doctor

say "a node with the limits of Kubernetes evicts Pods at 30 GiB"
leave_free 30
kubus up --restart --disk-limits-by-size off >/dev/null
eventually 30 KubeletHasDiskPressure kubus get nodes -o json
refuse "$disk has only" kubus doctor

say "the disk stays mounted when the node stops"
expect stopped kubus down
expect "$disk" findmnt "$disk"
say ok
