#!/usr/bin/env bash
# A shutdown switches a claim with an automatic failover to its standby, or sends a last round if that takes too long. A restart does neither.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/standby_lib.sh"

automatic() { admin get volumestandby data -o 'jsonpath={.spec.source} {.spec.nodeName} {.status.automatic}'; }
moves() { admin get volumemoves -o json | jq -r '[.items[] | .status.phase + (if .spec.failover then " failover" else "" end)] | join(",")'; }
pod() { admin get pods -o 'jsonpath={.items[*].metadata.uid} {.items[*].status.containerStatuses[*].restartCount}'; }

start_pair
admin cordon a >/dev/null
# The database writes a row when it ends, and takes as long as the file `delay` says.
echo "{name: default, volumes: {data: {x-kubus-size: 16m, x-kubus-standby: automatic}}, services: {db: {image: 'kubus.local/web:1', init: true, volumes: ['data:/data'],
  command: [-c, 'trap \"cat /data/delay | busybox xargs -r sleep; echo end >>/data/rows; exit\" TERM; sleep 1000 & wait']}}}" >"$work/compose.yaml"
admin compose -f "$work/compose.yaml" up --timeout 90 >/dev/null
eventually 90 "b c Armed" automatic

before=$(pod)
on b kubus up --restart >/dev/null
eventually 90 "b c Armed" automatic
equal "$before" pod
equal "" moves

write second
on b kubus down >/dev/null
equal Succeeded moves
power_cut b
has_rows "first second end"
boot b
eventually 90 "c b Armed" automatic

admin exec deployment/db -- sh -c 'echo 8 >/data/delay'
write third
on c kubus down --move-timeout 7 >/dev/null 2>"$work/warning"
grep -q "in time" "$work/warning"
power_cut c
[[ $(copies b | xargs) == *"third end"* ]]
equal Succeeded moves
boot c
has_rows "first second end third end"
eventually 90 "c b Armed" automatic
equal Succeeded moves
say passed
