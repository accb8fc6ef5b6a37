#!/usr/bin/env bash
# Pools, snapshots and a standby of 0.4.0 keep working while their machines are upgraded one by one, in both directions of the standby.
# usage: KUBUS_BIN=… released_pools.sh DIR     where tests/release/released/build has built 5827a5c6
old=$(realpath "${1:?"usage: $0 DIR"}")/build
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/../pool_lib.sh"
source "$here/lab.sh"
source "$here/standby_lib.sh"
# upgrade HOST: restarts no Pod.
upgrade() {
  local before
  before=$(admin exec deployment/db -- cat /data/starts)
  install_on "$1"
  on "$1" kubus up --restart >/dev/null
  eventually 60 first rows
  equal "$before" admin exec deployment/db -- cat /data/starts
}
# is_copied ROW HOST
is_copied() {
  write "$1"
  eventually 90 "$1" copies "$2"
}
snapshots_of() { admin get localsnapshots -o json | jq -r --arg reason "$1" '[.items[] | select(.spec.reason == $reason) | .metadata.name] | join(" ")'; }

say "a cluster of 0.4.0 with a snapshot and a standby"
make_lan a b c
for host in a b c; do bin=$old/bin install_on $host; done
start_pair
admin volume snapshot data >/dev/null
manual=$(snapshots_of Manual)
is_copied second c

say "only the standby is upgraded"
upgrade a
upgrade c
is_copied third c
eventually 90 "b c Current" standby
equal "" snapshots_of SetAside

say "only the source is upgraded"
admin volume move data --to c >/dev/null
has_rows "first second third"
is_copied fourth b
eventually 90 "c b Current" standby
release 2
is_copied fifth b
power_cut c
admin node failover c --yes >/dev/null
has_rows "first second third fourth fifth"
boot c
eventually 90 fifth rows_aside c
eventually 90 "b c Current" standby

say "both are upgraded; the pools keep their reservations, and the first snapshot is whole"
upgrade b
is_copied sixth c
expect "localsnapshot/$manual in default" admin volume pool b
claim large 1Gi
pod large
eventually 60 "pool" admin get pod large -o 'jsonpath={.status.conditions[?(@.reason=="Unschedulable")].message}'
admin delete pod/large pvc/large >/dev/null
admin volume revert data --to "$manual" >/dev/null
has_rows first
say passed
