#!/usr/bin/env bash
# What a standby must have before its source is lost: the last writes before a shutdown, the snapshots of an undo, and a revert.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/standby_lib.sh"

start_pair

say "a machine that boots from an older image starts no Pod, until a person chooses the newer copy"
take_image b
write second
restore_image b disk
boot b
eventually 90 "b c Ahead" standby
equal 1 starts b
eventually 60 "its standby has newer files" admin get problems -o json
expect "kubus delete volumestandby data -n default" said why pvc/data
expect "kubus node failover b" said why deployment/db
expect "The older files on b are set aside" admin node failover b --yes
has_rows "first second" # only the last round before the shutdown had the second row
eventually 90 first rows_aside b
eventually 90 "c b Current" standby

say "after a switch, undo still means the release, and has its snapshot"
release 2
write harm
admin node switchover c >/dev/null
eventually 90 "b c Current" standby
expect "--with-data\` also returns pvc/data" admin undo last
lacks "standby lacks" admin undo last --with-data --yes

say "the standby has a revert as soon as that has ended, and also what the revert has set aside"
power_cut b
lacks volumerevert admin node failover b --yes
has_rows "first second"
admin undo last --with-data --yes >/dev/null
has_rows "first second harm"
say passed
