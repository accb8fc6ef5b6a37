#!/usr/bin/env bash
# Pools on several machines, one of them on a file system that root names: a boot alone, quotas, clones, a trial and a lost machine.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b
admin() { on a kubus "$@"; }
admin up --address 10.77.0.1 >/dev/null
read -ra join < <(admin token create)
on b "${join[@]}" --pool 256Mi >/dev/null
admin image import "$bin/../images/web.tar" >/dev/null
claim data 40Mi
pod data
started data 1
volume=$(volume_of data)
admin backup --volumes --to "$work/backups" >/dev/null 2>&1

say "the pool is mounted after a boot without the control plane"
admin down --force >/dev/null
on b kubus down --force >/dev/null
eventually 10 0 devices "$work/b/kubelet/pool.img"
on b kubus up --wait 0 >/dev/null
eventually 60 "2 /" on b wc -l "$work/b/kubelet/pool/volumes/$volume/starts"
admin up >/dev/null

say "a trial creates a pool of its own"
expect "its Pods are starting" admin restore "$work/backups" --trial --keys "$work/a/pki" --image "$bin/../images/web.tar" --state "$work/trial"
expect start on a cat "$work/trial/kubelet/pool/volumes/$volume/starts"
equal 256 on a stat -c %i "$work/trial/kubelet/pool/volumes/$volume"
admin down --state "$work/trial" >/dev/null
eventually 10 0 devices "$work/trial/kubelet/pool.img"

say "a lost claim needs a pool"
admin delete pod data >/dev/null
kill_host b eth0 lan
eventually 60 "doesn't" said why node/b
admin node remove b --lost >/dev/null 2>&1
refuse "node a has no usable pool" admin restore --lost b
refuse "node a has no usable pool" admin restore --lost b --node a
disk=$work/disk pool=$work/a/kubelet/pool
mkdir "$disk"
truncate -s 512M "$disk.img"
mkfs.btrfs -q "$disk.img" >/dev/null
on a mount -o loop "$disk.img" "$disk"
on a touch "$disk/foreign"
# Linux has simple quotas since 6.7. This is `btrfs quota enable --simple`, which earlier btrfs-progs lack.
if on a python3 -c "import fcntl, os, struct; fcntl.ioctl(os.open('$disk', 0), 0xC0109428, struct.pack('QQ', 4, 0))" 2>/dev/null; then
  admin up --pool "$disk" >/dev/null
  eventually 20 "has simple quotas" said why node/a
  on a btrfs quota disable "$disk"
fi
admin up --pool "$disk/" >/dev/null
refuse "already has the pool" admin up --pool 1Gi
eventually 20 pool-bytes admin describe node a
expect "restored on a" admin restore --lost b
pod data
started data 2
expect 80.00MiB on a btrfs qgroup show -rf "$pool/volumes/$volume"
expect rw,nodev,noatime on a findmnt -n -o OPTIONS "$pool" # ../pool.sh tries a device in the container
expect noatime admin exec data -- busybox grep "/data btrfs rw," /proc/mounts

say "inconsistent quotas are counted again"
on a dd if=/dev/zero of="$pool/volumes/$volume/table" bs=1M count=2 status=none
on a btrfs -q subvolume snapshot "$pool/volumes/$volume" "$disk/copy"
on a btrfs qgroup create 1/1 "$disk"
expect inconsistent on a btrfs qgroup assign --no-rescan "0/$(on a btrfs inspect-internal rootid "$disk/copy")" 1/1 "$disk"
eventually 40 0 cat "/sys/fs/btrfs/$(blkid -o value -s UUID "$disk.img")/qgroups/inconsistent"

say "a clone without its snapshot never starts empty"
for source in "gone/$volume" "../volumes/$volume"; do
  name=clone-${#source}
  admin get pv "$volume" -o json | jq --arg name "$name" --arg source "$source" --arg pool "$pool" '{apiVersion, kind,
    metadata: {name: $name, labels: .metadata.labels, annotations: {"pv.kubernetes.io/provisioned-by": "kubus.io/local", "kubus.io/cloned-from": $source}},
    spec: (.spec | .claimRef = {namespace: "default", name: $name} | .local.path = "\($pool)/volumes/\($name)")}' | admin apply -f - >/dev/null
  claim "$name" 40Mi
  pod "$name"
  eventually 30 "which this node doesn't have" admin describe pod "$name"
  admin delete pod "$name" >/dev/null
done
equal "$volume" on a ls "$pool/volumes"

say "the lost machine returns, and sets its stale copy aside"
make_host b
connect b eth0 lan 10.77.0.2/24
expect "pool/volumes/$volume.stale-1" on b "${join[@]}"

say "the named file system keeps its mount and its other files"
on b kubus down --force >/dev/null
admin down --force >/dev/null
equal "" on a ls "$pool"
equal $'755\n644' on a stat -c %a "$disk" "$disk/foreign"
lacks nodev on a findmnt "$disk"
on a umount "$disk"
expect "is missing" admin up
equal "" on a ls "$disk"
admin down --force >/dev/null
say passed
