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

start_node --ingress off --pool 512Mi --pool-sizes reserved
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: blog, labels: {kubus.io/confined: "true"}}}'

say "a deleted claim yields its share"
app first 150Mi
first=$(volume_of first)
admin delete pod/first pvc/first >/dev/null 2>&1
eventually 30 kubus.io/yields-share kubus get pv "$first" -o json
equal start cat "$volumes/$first/starts"
ns=default app shop 150Mi
shop=$(ns=default volume_of shop)
eventually_gone 60 ls "$volumes/$first"

say "manual snapshots end at the fair share"
kubus up --pool-sizes limits >/dev/null
app second 1Gi
second=$(volume_of second)
for _ in 1 2; do
  write "$second" 75
  admin volume snapshot second >/dev/null
done
write "$second" 75
refuse "--except resources" admin volume snapshot second
kubus volume snapshot shop >/dev/null

say "a deleted claim leaves a full pool"
admin delete pod/second pvc/second >/dev/null 2>&1
eventually 20 Released kubus get pv "$second"
fallocate -l "$(($(df --output=avail "$volumes" | tail -n 1) - 16384))K" "$volumes/../filler"
eventually_gone 120 ls "$volumes/$second"
eventually 60 "" write "$shop" 1
say ok
