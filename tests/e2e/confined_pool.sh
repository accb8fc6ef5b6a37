#!/usr/bin/env bash
# The deleted claims and manual snapshots of a confined namespace leave a neighbour its room in the pool.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
source "$(dirname "$0")/pool_lib.sh"
ns=blog
admin() { kubus "$1" -n "$ns" "${@:2}"; }
volumes=$KUBUS_STATE/kubelet/pool/volumes
write() { dd if=/dev/urandom of="$volumes/$1/file" bs=1M count="$2" conv=fsync status=none; }
# app NAME SIZE
app() { claim "$1" "$2" && pod "$1" && started "$1" 1; }

start_node --ingress off --pool 512Mi
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: blog, labels: {kubus.io/confined: "true"}}}'

ns=default app shop 150Mi
shop=$(ns=default volume_of shop)

say "manual snapshots end at the fair share"
app second 1Gi
second=$(volume_of second)
for _ in 1 2; do
  write "$second" 75
  admin volume snapshot second >/dev/null
done
write "$second" 75
refuse "--except resources" admin volume snapshot second
kubus volume snapshot shop >/dev/null

say "a full pool deletes only the deleted claims of a namespace above its share"
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: wiki, labels: {kubus.io/confined: "true"}}}'
ns=wiki app small 1Gi
small=$(ns=wiki volume_of small)
ns=wiki admin delete pod/small pvc/small >/dev/null 2>&1
eventually 20 Released kubus get pv "$small"
fallocate -l 110M "$volumes/$second/more"
admin delete pod/second pvc/second >/dev/null 2>&1
eventually 20 Released kubus get pv "$second"
fallocate -l "$(($(df --output=avail "$volumes" | tail -n 1) - 16384))K" "$volumes/../filler"
eventually_gone 120 ls "$volumes/$second"
eventually 60 "" write "$shop" 1
# The oldest would have gone first.
equal start cat "$volumes/$small/starts"
say ok
