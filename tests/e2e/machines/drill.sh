#!/usr/bin/env bash
# A trial of a backup beside the running cluster has the files, and no effect outside itself. Then the backups lose a file.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
to=$work/backups
web=$bin/../images/web.tar
trial() { on a kubus "$1" --state "$work/a-trial" "${@:2}"; }
trap "end_lab trial down" EXIT

make_lan a outside
nsenter --net="$lab/outside.net" python3 -m http.server 8000 --directory "$lab" 2>"$work/requests" >/dev/null &
on a kubus up --address 10.77.0.1 >/dev/null
on a kubus image import "$web" >/dev/null
mkdir "$work/host"
on a kubus apply -f - >/dev/null <<YAML
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "echo x >>/data/starts; exec sleep 1000"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: on-host}
spec:
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "echo x >>/host/starts; exec sleep 1000"], volumeMounts: [{name: host, mountPath: /host}]}]
  volumes: [{name: host, hostPath: {path: $work/host}}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: invoices}
spec: {schedule: "0 0 1 1 *", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "kubus.local/web:1"}]}}}}}
YAML
eventually 60 x on a kubus exec db-0 -- cat /data/starts
eventually 60 x cat "$work/host/starts"
volume=$(echo "$work"/a/kubelet/volumes/pvc-*)
head -c 1M /dev/urandom >"$volume/rows"
# A path that is too long once the volume's own is put before it.
deep=$(printf 'd%.0s' {1..199})
(cd "$volume" && for _ in {1..20}; do mkdir "$deep" && cd "$deep"; done && echo deep >file)
call_outside() { "$@" db-0 -- busybox timeout 3 busybox wget -qO- http://10.77.0.2:8000/; }
expect "Directory listing" call_outside on a kubus exec
on a kubus backup --save-keys "$work/keys" >/dev/null
expect "not in the backup: the content of imported images (kubus.local/web:1)" on a kubus backup --volumes --to "$to"
expect "all files are readable" on a kubus backup --verify "$to" --keys "$work/keys"
: >"$work/requests"

say "The trial runs the application on its own copy of the files"
refuse "aren't a trial's" on a kubus restore "$to" --trial --state "$work/a"
expect "the trial is running" on a kubus restore "$to" --trial --keys "$work/keys" --image "$web"
eventually 60 "2 /data/starts" trial exec db-0 -- busybox wc -l /data/starts
copy=$(echo "$work"/a-trial/kubelet/volumes/pvc-*)
cmp "$volume/rows" "$copy/rows"
equal 1 echo "$(cd "$copy" && find . -name file | wc -l)"
equal x cat "$volume/starts"

say "It has no effect outside"
refuse "" call_outside trial exec
eventually 30 "a trial of a backup runs no Pod with" trial describe pod on-host
equal x cat "$work/host/starts"
equal true trial get cronjob invoices -o 'jsonpath={.spec.suspend}'
refuse "a trial saves" trial backup --to "$to" --keep 1
[[ ! -s $work/requests ]]
trial down >/dev/null
refuse "is a trial" trial up
lacks 198.18 on a ip address
expect "Directory listing" call_outside on a kubus exec

say "--allow opens only the given addresses"
on a kubus restore "$to" --trial --replace --image "$web" --allow 10.77.0.2/32 >/dev/null
eventually 60 "Directory listing" call_outside trial exec
refuse "" trial exec db-0 -- busybox timeout 3 busybox nc -z 10.77.0.1 6443
trial down >/dev/null

say "A deleted key of the files returns"
key() { on a kubus get secret kubus-backup-key -n kube-system -o 'jsonpath={.data.key}'; }
before=$(key)
on a kubus delete secret kubus-backup-key -n kube-system >/dev/null
on a kubus backup --volumes --to "$to" >/dev/null 2>&1
equal "$before" key

say "A lost file of data is found, and the next backup doesn't depend on it"
rm "$(find "$to" -path '*/data/*' -type f -size +500k -print -quit)"
refuse "can't be restored" on a kubus backup --verify "$to" --keys "$work/keys"
eventually 20 BackupFailed on a kubus get problems -n kube-system
expect "saved $to" on a kubus backup --volumes --to "$to"
expect "can be restored" on a kubus backup --verify "$to" --keys "$work/keys"
