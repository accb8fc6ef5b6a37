#!/usr/bin/env bash
# A Pod with two claims and a standby: rounds, a planned switch, boots without the control plane, a failover and the old machine's return.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b c
declare -A address=([b]=10.77.0.2 [c]=10.77.0.3)
admin() { on a kubus "$@"; }
standby() { admin get volumestandby data -o 'jsonpath={.spec.source} {.spec.nodeName} {.status.phase} {.status.message}'; }
write() { admin exec db-0 -- sh -c "echo $1 | busybox tee -a /log/rows >>/data/rows"; }
# These take the name of a machine.
copies() { on "$1" sh -c "cat $work/$1/kubelet/pool/standby/$volume/*/rows"; }
starts() { on "$1" grep -c start "$work/$1/kubelet/pool/volumes/$volume/starts"; }
sleepers() { processes_of "$1" | xargs ps -o args= -p | { grep -c '^sleep 1000' || true; }; }
received() { on "$1" ip -j -s link show eth0 | jq '.[0].stats64.rx.bytes'; }
boot() {
  make_host "$1"
  connect "$1" eth0 lan "${address[$1]}/24"
  for silent in "${@:2}"; do on "$1" ip route add unreachable "$silent"; done
  on "$1" kubus up --wait 0 >/dev/null
}

admin up --address 10.77.0.1 >/dev/null
read -ra join < <(admin token create)
on b "${join[@]}" --pool 512Mi >/dev/null
admin image import "$bin/../images/web.tar" >/dev/null
claim data 40Mi
claim log 10Mi
admin annotate pvc data kubus.io/standby=true >/dev/null
admin apply -f - >/dev/null <<<"{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {terminationGracePeriodSeconds: 0,
    volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: log, persistentVolumeClaim: {claimName: log}}],
    containers: [{name: c, image: 'kubus.local/web:1', command: [sh, -c, 'echo start >>/data/starts; exec sleep 1000'],
      volumeMounts: [{name: data, mountPath: /data}, {name: log, mountPath: /log}]}]}}}}"
started db-0 1
volume=$(volume_of data)
admin exec db-0 -- busybox dd if=/dev/urandom of=/data/table bs=1M count=20 2>/dev/null
write first

say "a standby waits for a second pool, and then gets a copy that equals its source"
eventually 20 "Unplaced no other node" standby
on c "${join[@]}" --pool 512Mi >/dev/null
eventually 90 "b c Current" standby
expect first copies c
eventually 90 comparedTime admin get volumestandby data -o json
refuse "only the cluster writes it" admin patch volumestandby data --type merge -p '{"spec":{"nodeName":"a"}}'

say "rounds write nothing to the store, and an idle claim has only one snapshot"
equal first copies c
eventually 60 "[]" admin get volumestandby data -o 'jsonpath=[{.status.obstacle}]' # c has the image
before=$(admin get volumestandby data -o json)
write second
eventually 60 second copies c
equal "$before" admin get volumestandby data -o json

say "a planned switch loses nothing, and the direction reverses without a full copy"
write third
before=$(($(received b) + $(received c)))
admin volume move data --to c >/dev/null
started db-0 2
equal $'first\nsecond\nthird' admin exec db-0 -- cat /log/rows
eventually 90 "c b Current" standby
(($(received b) + $(received c) - before < 10000000))
lacks moved- admin get pv

say "after a boot without the control plane, the standby confirms the files"
kill_host c eth0 lan
boot c 10.77.0.1
eventually 60 3 starts c

say "a machine that the standby hears needs --force, and stops when the standby tells it"
on c sh -c "echo lost >>$work/c/kubelet/pool/volumes/$volume/rows"
eventually 60 "c b Behind" standby
refuse "still hears c" admin node failover c --yes
equal 1 sleepers c
admin node failover c --yes --force >/dev/null
eventually 60 third admin exec db-0 -- cat /data/rows
lacks lost admin exec db-0 -- cat /data/rows
eventually 20 0 sleepers c

say "alone after a boot, the old machine starts nothing until root overrules it"
kill_host c eth0 lan
boot c 10.77.0.1 10.77.0.2
eventually 60 "waits until the control plane or its standby" on c cat "$work/c/logs/kubelet.log"
equal 3 starts c
on c touch "$(grep -o "$work/c/kubelet/standbys/[^ ]*\.valid" "$work/c/logs/kubelet.log" | tail -1)"
eventually 60 4 starts c

say "it returns as the standby, and its lost writes can be cloned"
for host in 1 2; do on c ip route delete unreachable 10.77.0.$host; done
eventually 90 "b c Current" standby
equal 0 sleepers c
set_aside() { admin get localsnapshots -o json | jq -er '.items[] | select(.spec.reason == "SetAside" and .status.phase == "Ready") | .metadata.name'; }
eventually 60 aside set_aside
admin volume clone data old --at "$(set_aside)" >/dev/null
pod old
eventually 60 lost admin exec old -- cat /data/rows

say "a copy that differs from its source is replaced"
eventually 90 comparedTime admin get volumestandby data -o json
for round in $(on c sh -c "echo $work/c/kubelet/pool/standby/$volume/*"); do
  on c btrfs property set -f "$round" ro false
  on c sh -c "echo damage >>$round/rows"
done
admin delete volumestandby data >/dev/null # the next one inherits the rounds, and compares them
eventually 60 differedTime admin get volumestandby data -o json
repaired() { [[ $(copies c) != *damage* ]] && copies c; }
eventually 60 third repaired

say "the standby ends with its annotation"
admin annotate pvc data kubus.io/standby- >/dev/null
eventually_gone 20 admin get volumestandby data
say passed
