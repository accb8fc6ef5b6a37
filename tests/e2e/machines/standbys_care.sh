#!/usr/bin/env bash
# A standby at rest, in full pools, and as the last copy.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b
admin() { on a kubus "$@"; }
standby() { admin get volumestandby data -o 'jsonpath={.spec.source} {.spec.nodeName} {.status.phase} {.status.message}'; }
rewrite() { expect "records out" admin exec data -- busybox dd if=/dev/urandom of=/data/table bs=1M count=30 conv=fsync; }
rounds() { on "$1" ls "$work/$1/kubelet/pool/standby/$volume"; }
has_rounds() { [[ -n $(rounds "$1") ]]; }
# leave_free HOST MEBIBYTES
leave_free() {
  local pool=$work/$1/kubelet/pool
  on "$1" fallocate -l $(($(on "$1" df -m --output=avail "$pool" | tail -1) - $2))M "$pool/ballast"
  on "$1" sync -f "$pool"
}

admin up --address 10.77.0.1 >/dev/null
read -ra join < <(admin token create)
on b "${join[@]}" --pool 512Mi >/dev/null
admin image import "$bin/../images/web.tar" >/dev/null
claim data 40Mi
pod data
started data 1
volume=$(volume_of data)
rewrite
admin up --pool 512Mi >/dev/null
admin annotate pvc data kubus.io/standby=true >/dev/null
eventually 90 comparedTime admin get volumestandby data -o json

say "an idle claim stays Current, and neither node writes a round or a record"
written() { rounds a && rounds b && stat -c %y "$work"/[ab]/kubelet/standbys/*.json; }
before=$(written)
refuse "timed out" admin wait volumestandby/data --for 'jsonpath={.status.phase}=Behind' --timeout 31s
equal "$before" written

say "a full standby keeps its copy, and the source gives up its snapshot before it runs out of space"
# With less than its reserve of 25 MiB, the standby also refuses a round that has only the beginning of the new file.
leave_free a 20
rewrite
on a truncate -s -20M "$work/a/kubelet/pool/ballast"
on a sync -f "$work/a/kubelet/pool"
eventually 60 "Behind the standby's pool has no room" standby
# Only now: btrfs may take the last free space for metadata, and the rewrite would fail.
on b sync -f "$work/b/kubelet/pool"
leave_free b 35
eventually_gone 60 has_rounds b
has_rounds a || { say "FAILED: the standby has lost its copy"; exit 1; }
admin exec data -- sh -c 'echo last >/data/rows'
for host in a b; do on $host rm "$work/$host/kubelet/pool/ballast"; done
eventually 120 last on a sh -c "cat $work/a/kubelet/pool/standby/$volume/*/rows"
eventually 60 "b a Current" standby

say "the last copy outlasts its VolumeStandby"
kill_host b eth0 lan
eventually 90 "Behind node b isn't ready" standby
admin delete volumestandby data >/dev/null
set_aside() { admin get localsnapshots -o json | jq -er '.items[] | select(.status.phase == "Ready") | .metadata.name'; }
eventually 60 data-standby- set_aside
admin volume clone data rescued --at "$(set_aside)" >/dev/null
admin node remove b --lost >/dev/null 2>&1
pod rescued
eventually 60 last admin exec rescued -- cat /data/rows
say passed
