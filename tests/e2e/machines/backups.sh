#!/usr/bin/env bash
# Backups with volumes: the files of a claim on another machine reach a folder of the first, with the commands of its Pod. They return to
# a trial, to the running cluster, and to a new machine with another name.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
to=$work/backups

make_lan a b c
on a kubus up --address 10.77.0.1 >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
on a kubus image import "$bin/../images/web.tar" >/dev/null
on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels: {app: db}
      annotations:
        backup.kubus.io/before: sleep 300 >/dev/null 2>&1 & echo >/data/frozen; echo horse-battery; [ ! -e /data/slow ] || { sleep 200 | cat; touch /data/late; }; [ ! -e /data/fail ]
        backup.kubus.io/after: '["sh", "-c", "busybox rm /data/frozen; [ ! -e /data/fail ]"]'
        backup.kubus.io/exclude: cache
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: "kubus.local/web:1", command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: unused}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
YAML
eventually 60 Running on a kubus get pod db-0
volume=$(echo "$work"/b/kubelet/volumes/pvc-*)
# listing DIRECTORY: what a restore must keep.
listing() { (cd "$1" && find . ! -name frozen ! -name cache -printf '%p %y %m %U:%G %l\n' | sort && stat -c %h big && sha256sum big); }
head -c 3M /dev/urandom >"$volume/big"
ln "$volume/big" "$volume/second"
truncate -s 16M "$volume/sparse"
ln -s /etc/passwd "$volume/link"
install -d -m 2750 -o 70 -g 71 "$volume/empty" "$volume/cache"
chown 70:71 "$volume"
chmod 750 "$volume"
listing "$volume" >"$work/listing"
backup() { on a kubus backup --volumes --to "$to" "$@"; }
problems() { on a kubus get problems -n kube-system; }

say "a command that fails is a Problem, and the one after it runs all the same"
refuse "--volumes needs --to" on a kubus backup --volumes file.kubus
touch "$volume/fail"
refuse 'pvc/data-db-0 in default: FAILED: the command "before" of Pod db-0 ended with exit code 1; the command "after"' backup
[[ ! -e $volume/frozen ]]
eventually 20 BackupFailed problems
expect "exit code 1" on a kubus why configmap/manual-backup -n kube-system
lacks horse-battery on a kubus get configmap manual-backup -n kube-system -o yaml
rm "$volume/fail"

say "the administrator's limit cuts a command short, and ends the wait for restic"
refuse "--claim-timeout takes" backup --claim-timeout 0s
touch "$volume/slow"
daemons() { on a kubus exec db-0 -- ps -o stat,args | grep -c '^S.*sleep 300$'; }
equal 1 daemons
refuse '"before" of Pod db-0 didn'"'"'t end within 2s, its share of --claim-timeout' backup --claim-timeout 2s
lacks "sleep 200" on a kubus exec db-0 -- ps -o args
[[ ! -e $volume/late ]]
equal 1 daemons
rm "$volume/slow"
truncate -s 1T "$volume/huge"
refuse "its files weren't saved within 10s" backup --claim-timeout 10s
rm "$volume/huge"
eventually_gone 20 test -e "$volume/frozen"

say "a backup that works ends the Problem, and replaces the other"
backup --keep 1 >"$work/out"
expect "pvc/data-db-0 in default: saved from b" cat "$work/out"
expect "pvc/unused in default: left out" cat "$work/out"
saved=$(sed -n 's/^saved //p' "$work/out")
equal "$saved" echo "$to"/*.kubus
[[ ! -e $volume/frozen ]]
eventually_gone 20 on a kubus get problem configmap.manual-backup -n kube-system

say "a trial beside the cluster runs the application on a copy of the files"
trial() { on a kubus "$1" --state "$work/a-trial" "${@:2}"; }
trap "end_lab trial down" EXIT
expect "the trial is running" on a kubus restore "$saved" --trial --image "$bin/../images/web.tar"
eventually 60 second trial exec db-0 -- busybox ls /data
diff "$work/listing" <(listing "$work"/a-trial/kubelet/volumes/pvc-*)
trial exec db-0 -- busybox rm /data/second
[[ -e $volume/second ]]
trial down >/dev/null
trap end_lab EXIT

say "changing a command needs the permission for exec"
on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: patcher}
rules: [{apiGroups: [""], resources: [pods], verbs: [get, patch]}]
YAML
on a kubus user create ann --role patcher -n default --kubeconfig "$work/ann" >/dev/null
on a kubus user create bob --role edit -n default --kubeconfig "$work/bob" >/dev/null
annotate() { on a kubus annotate pod db-0 --overwrite --kubeconfig "$work/$1" "$2"; }
annotate ann other=x >/dev/null
for change in before=id after-; do refuse "needs the permission to create pods/exec" annotate ann "backup.kubus.io/$change"; done
annotate bob backup.kubus.io/timeout=1m >/dev/null

say "one claim is restored, but not while it is mounted, and not from a damaged backup"
restore() { on a kubus restore "$saved" --claim data-db-0 "$@"; }
echo later >"$volume/later"
refuse "--replace" restore
refuse "in use by Pod db-0" restore --replace
on a kubus scale statefulset/db --replicas 0 >/dev/null
eventually_gone 60 compgen -G "$work/b/kubelet/pods/*"
cp -a "$to" "$work/damaged"
flip "$(find "$work/damaged" -size +1M -print -quit)" 1000
refuse restic on a kubus restore "$work/damaged/${saved##*/}" --claim data-db-0 --replace
equal later cat "$volume/later"
refuse "the node x doesn't exist; name another with --node b=NEW" restore --replace --node x
expect "restored on b" restore --replace
if [[ $(restic version) != "restic 0.14."* ]]; then (($(du -k "$volume/sparse" | cut -f1) < 1024)); fi
diff "$work/listing" <(listing "$volume")
[[ -e $volume/frozen && ! -e $volume/cache && -e $volume.old-1/later ]]

say "a new machine with another name gets objects and files"
mkdir "$work/c"
cp -r "$work/a/pki" "$work/c"
for host in b a; do on "$host" kubus down --force >/dev/null; done
rm -rf "$work"/{a,b}
hosts=(c)
refuse "first run" on c kubus restore "$saved" --volumes
expect "--volumes" on c kubus restore "$saved"
on c kubus up --address 10.77.0.3 --schedulable >/dev/null
for host in a b; do on c kubus node remove "$host" --lost >/dev/null; done
on c kubus image import "$bin/../images/web.tar" >/dev/null
sources() { on c kubus get images -o json | jq -c '[.items[].spec.nodes | keys[]]'; }
eventually 30 '["c"]' sources
refuse "--node b=NEW" on c kubus restore "$saved" --volumes
expect "restored on c, moved from b" on c kubus restore "$saved" --volumes --node b=c
diff "$work/listing" <(listing "$work"/c/kubelet/volumes/pvc-*)
# The Pods of a removed node are collected only after up to a minute.
eventually 120 second on c kubus exec db-0 -- busybox ls /data
expect unchanged on c kubus restore "$saved" --volumes --node b=c --node c=x
say passed
