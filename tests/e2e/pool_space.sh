#!/usr/bin/env bash
# The space of a new pool: sizes reserve nothing, Kubus' own copies yield to writes, and a person learns of the rest in time.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
source "$(dirname "$0")/pool_lib.sh"
admin() { kubus "$@"; }
pool=$KUBUS_STATE/kubelet/pool
write() { dd if=/dev/zero of="$1" bs=1M count="$2" conv=notrunc,fsync status=none; }
# has_room MEBIBYTES
has_room() { sync -f "$pool" && (($(df -m --output=avail "$pool" | tail -1) >= $1)) && echo yes; }
unallocated() { btrfs filesystem usage -b "$pool" | awk '/Device unallocated/ { print int($3 / 2^20) }'; }
metadata() { btrfs filesystem df -b "$pool" | awk -F '[=,]' '/^Metadata/ { print int($3 / 2^20) }'; }
named() { admin get localsnapshots -o json | jq -r --arg reason "$1" '[.items[] | select(.spec.reason == $reason) | .metadata.name] | join(" ")'; }
problem() { kubus get node "$node" -o json | jq -r '[.status.conditions[] | select(.type == "PoolProblem") | .message][0] // "no problem"'; }
# listed HOLDER: the sizes in its row, in whole mebibytes.
listed() { kubus volume pool "$node" | awk -v holder="$1" 'index($0, holder) == 1 { print "[" int($(NF - 2)), int($(NF - 1)) "]" }'; }

start_node --pool 512Mi
kubus image import "$bin/../images/web.tar" >/dev/null

say "a claim that is declared far larger than the pool gets snapshots by one command"
claim data 10Gi local
pod data
started data 1
node=$(field data spec.nodeName)
kubus delete pod data >/dev/null
kubus volume move data --class snapshots --timeout 2m >/dev/null
data=$pool/volumes/$(volume_of data)
equal start cat "$data/starts"

say "held snapshots of releases yield before a rewrite would fail, and cause no Problem"
write "$data/table" 120
for release in 1 2 3 4 5; do
  kubus apply -f - >/dev/null <<<"{apiVersion: kubus.io/v1, kind: LocalSnapshot, metadata: {name: release-$release},
    spec: {claim: data, reason: Release, heldUntil: '$(date -u -d '1 hour' +%FT%TZ)'}}"
  eventually 30 Ready kubus get localsnapshot release-$release
  eventually 30 yes has_room 130
  write "$data/table" 120
done
eventually 30 yes has_room 130
eventually 20 "[release-5]" eval 'echo "[$(named Release)]"'
equal "no problem" problem

say "each subvolume has a holder and a size"
equal "[120 120]" listed "pvc/data in default"
equal "[120 120]" listed "localsnapshot/release-5 in default"
equal "$(btrfs subvolume list "$pool" | wc -l)" eval 'kubus volume pool "$node" | tail -n +2 | wc -l'

say "set-aside files are a Problem while there is still room, and stay until a person deletes them"
kubus volume revert data --to release-5 >/dev/null
eventually 20 aside named SetAside
aside=$(named SetAside)
eventually 30 "localsnapshot/$aside in default" problem
eventually 20 "Kubus never does" said why "node/$node"
equal yes has_room 130
kubus delete localsnapshot "$aside" >/dev/null
eventually 30 "no problem" problem
equal "[120 120]" listed "the deleted localsnapshot/$aside"

say "a claim can't take the room of another namespace"
kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: next-door}}"
admin() { kubus "$1" -n next-door "${@:2}"; }
claim neighbour 10Gi
pod neighbour
started neighbour 1
neighbour=$pool/volumes/$(volume_of neighbour)
is_limited() { btrfs qgroup show -rf --raw "$neighbour" | awk 'NR == 3 && $4 < 2^29 { print "yes" }'; }
eventually 20 yes is_limited
refuse "quota exceeded" write "$neighbour/junk" 512
write "$data/more" 15
eventually 90 "its largest volume is pvc/neighbour in next-door" problem
kubus apply -f - >/dev/null <<<"{apiVersion: kubus.io/v1, kind: LocalSnapshot, metadata: {name: doomed}, spec: {claim: data, reason: Release}}"
eventually 30 "may delete it at any moment" kubus events localsnapshot/doomed -o json
rm "$neighbour/junk" "$data"/{more,table}
eventually 90 "no problem" problem

say "a deleted claim returns from its snapshot"
admin volume snapshot neighbour >/dev/null
admin volume clone neighbour copy --at "$(named Manual)" >/dev/null
admin delete pod/neighbour pvc/neighbour >/dev/null 2>&1
pod copy
started copy 2

say "after the pool was full, metadata can grow again"
mkdir "$pool/files"
for ((count = 0; ; count++)); do write "$pool/files/$count" 1 2>/dev/null || break; done
for ((file = 0; file < count; file++)); do ((file % 4 == 0)) || echo "$pool/files/$file"; done | xargs rm
sync -f "$pool"
equal true jq -n "$(unallocated) < 50"
# Such small files lie in the metadata, whose chunk has room for about 30,000.
small_files() { head -c $((22000 * 1500)) /dev/zero | split -a 4 -b 1500 - "$pool/files/$1" && sync -f "$pool"; }
small_files first
eventually 90 true eval 'jq -n "$(unallocated) + $(metadata) >= 110"'
small_files second
say passed
