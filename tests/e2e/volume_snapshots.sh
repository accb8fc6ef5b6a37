#!/usr/bin/env bash
# VolumeSnapshots and clones in a pool: their files, the notices before a deletion, plans and undo.
source "$(dirname "$0")/volume_snapshots_lib.sh"
start_shop

say "a snapshot keeps the earlier files, and a clone of the claim has the present ones"
snapshot early data
becomes_ready early
run_on data 'echo second >file'
{ claim twin "" PersistentVolumeClaim data && pod twin true; } >"$work/twin.yaml"
kubus plan -n shop -f "$work/twin.yaml"
claim twin "" PersistentVolumeClaim data | k create -f - >/dev/null
equal second run_on twin 'cat file'

say "a deletion names the files, and its undo brings them back"
loss="volumesnapshot/early in shop: its files on"
expect "$loss" planned delete volumesnapshot early
expect "Data: $loss" as ann kubus delete volumesnapshot early -n shop
eventually 10 '<>' k get localsnapshots -o 'jsonpath=<{.items[?(@.spec.reason=="Manual")]}>'
as ann kubus undo volumesnapshot/early -n shop --yes
becomes_ready early
equal first file_in early restored

say "so does the deletion of the namespace"
expect "Data: $loss" kubus delete namespace shop
eventually_gone 30 kubus get namespace shop
kubus undo namespace/shop --yes
becomes_ready early
equal first file_in early again
equal second run_on twin 'cat file'

say "the scheduler chooses no node for a clone"
{ claim lost kubus.io LocalSnapshot typo && pod lost true; } | k create -f - >/dev/null
eventually 10 "unbound immediate" kubus get pod lost -n shop -o yaml
eventually 10 "localsnapshot/typo doesn't exist" kubus get events -n shop
