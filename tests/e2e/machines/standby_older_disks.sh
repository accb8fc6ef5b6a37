#!/usr/bin/env bash
# Machines with standbys boot from older images of their disks, or of a part of them. No newer files may be lost.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/standby_lib.sh"

start_pair

say "an older state directory beside the newest pool is no conflict"
take_image b
write state
restore_image b state
boot b
write on
eventually 90 on copies c
has_rows "first state on"

say "an older standby only gets a new copy"
take_image c
write standby
eventually 60 standby copies c
restore_image c disk
boot c
eventually 90 standby copies c
eventually 90 "b c Current" standby
lacks SetAside admin volume snapshots

say "an older pool runs while the standby is silent, stops when it answers, and stays stopped in a reboot"
take_image b
write newer
restore_image b pool
boot b "${address[c]}"
write other
sleepers() { processes_of b | xargs ps -o args= -p | { grep -c '^sleep 1000' || true; }; }
on b ip route delete unreachable "${address[c]}"
eventually 90 "b c Ahead" standby
eventually 20 0 sleepers
before=$(starts b)
power_cut b
boot b "${address[c]}"
eventually 90 "has older files on b" said get pods -o json
on b ip route delete unreachable "${address[c]}"
eventually 90 "b c Ahead" standby
equal "$before" starts b

say "a person keeps the source's files, and the standby's copy is set aside"
admin delete volumestandby data >/dev/null
has_rows "first state on standby other"
eventually 90 "first state on standby newer" rows_aside c
eventually 90 other copies c
eventually 90 "b c Current" standby

say "root can make that choice on the machine"
take_image b
write root
restore_image b disk
boot b
eventually 90 "b c Ahead" standby
on b touch "$(grep -o "$work/b/kubelet/standbys/[^ ]*\.valid" "$work/b/logs/kubelet.log" | tail -1)"
eventually 90 "other root" rows_aside c
has_rows "first state on standby other"
eventually 90 "b c Current" standby

say "an image from before a switch and the switch back"
before=$(starts b)
take_image b
eventually 90 first rows
admin node switchover b >/dev/null
write away
eventually 90 "c b Current" standby
admin node switchover c >/dev/null
eventually 90 "b c Current" standby
restore_image b disk
boot b
eventually 90 "b c Ahead" standby
equal "$before" starts b
admin node failover b --yes >/dev/null
has_rows "first state on standby other away"
eventually 90 "c b Current" standby

say "an image from before the claim came to its machine"
take_image b
write before
eventually 90 before copies b
eventually 90 "from c to b" admin node switchover c
write here
eventually 90 "b c Current" standby
restore_image b disk
boot b
eventually 90 "b c Ahead" standby
admin node failover b --yes >/dev/null
has_rows "first state on standby other away before here"
eventually 90 "c b Current" standby

say "a revert that the standby lacks says so, and so does the failover"
snapshot=$(admin volume snapshot data | grep -oP 'localsnapshot/\K\S+')
write harm
eventually 60 harm copies b
eventually 60 "copy of $snapshot" admin get localsnapshots -o json
on c ip route add unreachable "${address[b]}"
expect "The standby lacks the revert" admin volume revert data --to "$snapshot"
power_cut c
expect "may be from before volumerevert/" admin node failover c --yes
admin volume revert data --to "$snapshot" >/dev/null
has_rows "first state on standby other away before here"
say passed
