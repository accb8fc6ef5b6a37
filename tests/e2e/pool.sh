#!/usr/bin/env bash
# A pool in a file: its loop device, the shares and quotas of its claims, its Problems, its growth and its absence.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
source "$(dirname "$0")/pool_lib.sh"
admin() { kubus "$@"; }
pool=$KUBUS_STATE/kubelet/pool
allocated_mib() { echo $(($(stat -c %b "$pool.img") / 2048)); }
write() { dd if=/dev/zero of="$1" bs=1M count="$2" conv=notrunc,fsync status=none "${@:3}"; }
# Runs a command for which mount() fails as in a kernel that lacks the file system.
without_btrfs() {
  python3 - "$@" <<'PY'
import ctypes, errno, os, struct, sys
mount = {"x86_64": 165, "aarch64": 40}[os.uname().machine]
LOAD, IF_EQUAL, RETURN, FAIL, ALLOW, SET_SECCOMP, FILTER = 0x20, 0x15, 6, 0x50000, 0x7FFF0000, 22, 2
rules = [(LOAD, 0, 0, 0), (IF_EQUAL, 0, 1, mount), (RETURN, 0, 0, FAIL | errno.ENODEV), (RETURN, 0, 0, ALLOW)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
assert ctypes.CDLL(None).prctl(SET_SECCOMP, FILTER, struct.pack("HP", len(rules), ctypes.addressof(code)), 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])
PY
}

start_node
kubus image import "$bin/../images/web.tar" >/dev/null
claim plain 1Gi local
claim data 40Mi
for name in plain data; do pod $name; done

say "a node gets no pool by itself, or from a bad option"
for bad in 5Mi -1Gi mnt/disk; do refuse "--pool takes a size of at least 256Mi" kubus up --pool="$bad"; done
refuse "must stay free" kubus up --pool 900Ti
refuse "isn't a directory on a mounted btrfs" kubus up --pool /proc
refuse "kernel has no btrfs" without_btrfs "$bin/kubus" up --pool 256Mi
refuse "No such file" ls "$pool".{img*,source}
lacks snapshots kubus get storageclasses
eventually 20 "give a node a pool with" said why pod/data
started plain 1

say "a running node gets a pool"
refuse "needs a pool" kubus up --pool-sizes reserved
refuse "takes limits or reserved" kubus up --pool 256Mi --pool-sizes some
kubus up --pool 256Mi --pool-sizes reserved >/dev/null
kubus get storageclass snapshots >/dev/null # the next command of a script can use the class
started data 1
volume=$(volume_of data)
data=$pool/volumes/$volume
equal "256 777" stat -c '%i %a' "$data"
equal $'700\n600' stat -c %a "$pool" "$pool.img"
expect rw,nodev,noatime findmnt -n -o OPTIONS "$pool"
expect noatime kubus exec data -- busybox grep "/data btrfs rw," /proc/mounts
# The archive's runc drops nodev from the container's mount. The container's cgroup must then refuse the device.
cp -a "$(losetup -n -O NAME -j "$pool.img")" "$data/device"
refuse "/data/device" kubus exec data -- busybox head -c 1 /data/device
expect "" kubus exec data -- test -b /data/device
rm "$data/device"
equal "1 4096" losetup -n --raw -O DIO,LOG-SEC -j "$pool.img"
expect "Metadata, single" btrfs filesystem df "$pool"
refuse "not supported" fstrim "$pool"
equal 256 allocated_mib
eventually 20 "1 in the pool" said doctor

say "claims and their expansions need a share"
claim second 50Mi
pod second
claim data 90Mi
eventually 20 "too little unreserved space in their pool" said why pod/second
eventually 20 "would need 270Mi" kubus describe pvc data

say "overwrites fit in the quota, and file sizes cause a warning"
write "$data/table" 38
write "$data/table" 20 seek=1
write "$data/more" 6
sync -f "$pool"
eventually 20 "files exceed its size" said why pvc/data
refuse "quota exceeded" write "$data/more" 60
sync -f "$pool"
eventually 20 "near its quota" said doctor
eventually 20 VolumeAtRisk kubus get problems
node=$(field data spec.nodeName) pki=$KUBUS_STATE/pki
kubelet=$(kubus get node "$node" -o json | jq -r '.status | "\(.addresses[0].address):\(.daemonEndpoints.kubeletEndpoint.Port)"')
eventually 20 'capacity_bytes{namespace="default",persistentvolumeclaim="data"} 83886080' \
  curl -sS --noproxy '*' --cacert "$pki/ca.crt" --cert "$pki/admin.crt" --key "$pki/admin.key" "https://$kubelet/metrics"

say "a full pool is a Problem, and grows while its Pods run"
# btrfs reports no inodes, which must not count as a shortage.
lacks Pool kubus describe node "$node"
lacks VolumeDisk kubus describe node "$node"
refuse "No space" write "$pool/filler" 256
eventually 20 "pool is nearly full" said why "node/$node"
kubus up --pool 768Mi >/dev/null
equal 768 allocated_mib
refuse "can't shrink" kubus up --pool 512Mi
started second 1
eventually 20 90Mi kubus get pvc data
eventually 20 180.00MiB btrfs qgroup show -rf "$data"
write "$data/more" 48
rm "$pool/filler" "$data"/{more,table}
sync -f "$pool"
started data 1

say "a subvolume in a claim is a Problem, and is deleted with it"
second=$(volume_of second)
btrfs -q subvolume create "$pool/volumes/$second/inner"
touch "$pool/volumes/$second/inner/file"
btrfs -q subvolume snapshot -r "$pool/volumes/$second"/inner{,/frozen}
eventually 20 "contains a btrfs subvolume" said why pvc/second
eventually_gone 20 eval 'kubus get pvc data -o json | grep AtRisk'
lacks AtRisk kubus get pvc data -o json
write "$pool/volumes/$second/table" 10
mkdir "$pool/snapshots/left"
# The node leaves a snapshot alone if it can't read its record.
echo "{" >"$pool/snapshots/left/record.json"
btrfs -q subvolume snapshot -r "$pool/volumes/$second" "$pool/snapshots/left/$second"
kubus delete pod/second pvc/second >/dev/null 2>&1
eventually 20 Released kubus get pv "$second"
equal start cat "$pool/volumes/$second/starts"
kubus delete pv "$second" >/dev/null 2>&1
eventually_gone 20 ls "$pool/volumes/$second"
eventually 20 $((758 << 20)) kubus describe node "$node"
lacks PoolProblem kubus describe node "$node"

say "without its pool, a claim's Pod waits, and the others run"
mkdir "$work/held"
mount --bind "$data" "$work/held"
kubus down --force >/dev/null
mv "$pool.img" "$pool.img.away"
refuse "is missing" kubus up --pool 768Mi
expect "is missing" kubus up
started plain 2
eventually 20 "can't use its pool" said doctor
eventually 20 "its disk isn't mounted" kubus describe pod data
lacks pool-bytes kubus describe node "$node"
equal "" ls "$pool"

say "the pool returns on the loop device that a mount still holds"
mv "$pool.img.away" "$pool.img"
started data 2
equal 1 devices "$pool.img"
umount "$work/held"

say "a lost subvolume starts empty only on request"
kubus delete pod data >/dev/null
mv "$data" "$data.away"
pod data
eventually 20 "mkdir -m 777 $data" kubus describe pod data
expect "$volume has lost its directory" said doctor
mkdir -m 777 "$data"
started data 1
equal 256 stat -c %i "$data"
rests
kubus down --force >/dev/null
eventually 10 0 devices "$pool.img"
say passed
