#!/usr/bin/env bash
# A restore ends once the standby has the files, or says that it lacks them. `down` says that it waits for a standby.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/standby_lib.sh"

start_pair
backup=$(admin backup --volumes --to "$work/backups" | sed -n 's/^saved //p')
admin scale deployment/db --replicas 0 >/dev/null
eventually_gone 60 compgen -G "$work/b/kubelet/pods/*"

say "a restore says that a standby which is off lacks the files"
shut_down c
eventually 90 NotReady admin get node c
expect "its standby lacks these files" admin restore "$backup" --claim data --replace

say "without Pods, down waits only for the standby"
boot c
eventually 90 "b c Current" standby
kill -STOP "$(pid_on c kubelet)"
on b sh -c "echo harm >>$work/b/kubelet/pool/volumes/$volume/rows"
on b kubus down --move-timeout 0 --grace-period 1 >"$work/out" 2>&1 || true
kill -CONT "$(pid_on c kubelet)"
expect "waiting for the standbys" cat "$work/out"
lacks "1 Pod" cat "$work/out"
power_cut b
boot b
eventually 90 "b c Current" standby
eventually 60 harm copies c

say "the standby has a restore as soon as that has ended"
lacks "standby lacks" admin restore "$backup" --claim data --replace
power_cut b
admin node failover b --yes >/dev/null
admin scale deployment/db --replicas 1 >/dev/null
has_rows first
say passed
