#!/usr/bin/env bash
# Files keep all their properties on their way to a machine behind NAT and back. No move leaves a partial copy or overwrites a directory.
# With the argument "faults", also: a copy that stalls, a fence without the control plane, and a restore of the store from before a move.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/nat.sh"
files=$(dirname "$0")/moved_files.py

make_lan a
make_nat r 10.77.0.9 b
k() { on a kubus "$@"; }
k up --address 10.77.0.1 --network wireguard --ingress off >/dev/null
read -ra join < <(k token create)
expect "behind NAT" on b "${join[@]}" --ingress off
k image import "$bin/../images/web.tar" >/dev/null
k apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 300
      containers:
        - name: c
          image: kubus.local/web:1
          command: [sh, -c, "trap 'while [ -e /data/hold ]; do sleep 0.1; done; exit' TERM; sleep 9999 & wait"]
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
YAML
runs_on() { eventually 60 "$1 true." k get pod db-0 -o 'jsonpath={.spec.nodeName} {.status.containerStatuses[0].ready}{.metadata.deletionTimestamp}.'; }
start_move() { k apply -f - >/dev/null <<<"{apiVersion: kubus.io/v1, kind: VolumeMove, metadata: {name: $1}, spec: {claim: data-db-0, to: [$2], force: true}}"; }
runs_on b
volume=$(k get pvc data-db-0 -o 'jsonpath={.spec.volumeName}')
on_a=$work/a/kubelet/volumes/$volume on_b=$work/b/kubelet/volumes/$volume
mkdir "$work/outside"
echo "of the machine" >"$work/outside/secret"
"$files" list "$work/outside" >"$work/outside.before"
"$files" create "$on_b"

say "a target without room, a pause that would be too long, and a directory in the way"
fallocate -l 500M "$on_b/large"
refuse "with a longer --max-pause" k volume move data-db-0 --to a --max-pause 1s
rm "$on_b/large"
on a mount -t tmpfs -o size=3M small "${on_a%/*}"
refuse "room" k volume move data-db-0 --to a
equal "" on a ls "${on_a%/*}"
on a umount "${on_a%/*}"
rm "$work"/a/kubelet.disks/* # or the node would wait for that disk
mkdir "$on_a"
refuse "already has the directory" k volume move data-db-0 --to a
rmdir "$on_a"

say "a cancelled move leaves nothing"
touch "$on_b/hold"
start_move cancelled a
eventually 30 fenced cat "$on_b.kubus-mark"
cmp "$on_a/table" "$on_b/table"
expect 401 on a curl -s -o /dev/null -w '%{http_code}' --noproxy '*' --cacert "$work/a/pki/ca.crt" -H 'kubus-move-ticket: wrong' https://10.77.0.1:10250/
k delete volumemove cancelled >/dev/null
rm "$on_b/hold"
for left in "$on_a" {"$on_a","$on_b"}.kubus-mark; do eventually_gone 20 ls "$left"; done
runs_on b

say "changes after the first copy, and a new kubelet in the pause"
touch "$on_b/hold"
start_move there a
eventually 30 fenced cat "$on_b.kubus-mark"
"$files" change "$on_b"
KUBUS_STATE=$work/b kill_component kubelet
rm "$on_b/hold"
runs_on a
eventually 20 outdated cat "$on_b.kubus-mark"
old=$(k get volumemove there -o 'jsonpath={.status.volumes[0].keptAs}')
"$files" list "${on_b%/*}/$old" >"$work/expected"
"$files" list "$on_a" | diff "$work/expected" -

say "the way back, and the deletion of the old files"
k volume move data-db-0 --to b >/dev/null
runs_on b
"$files" list "$on_b" | diff "$work/expected" -
"$files" list "$work/outside" | diff "$work/outside.before" -
k delete pv "$old" >/dev/null
eventually_gone 20 ls "${on_b%/*}/$old"
[[ ${1:-} == faults ]] || exit 0

say "a stalled copy ends, and the next one succeeds"
find "$on_b" -mindepth 1 -delete
echo older >"$on_b/rows"
k backup --volumes --to "$work/backups" >/dev/null 2>&1
backup=$(echo "$work"/backups/*.kubus)
head -c 200M /dev/urandom >"$on_b/large"
stop_rsync() { processes_of a | xargs ps -o pid=,comm= -p | awk '$2 == "rsync" { print $1 }' | xargs kill -STOP; }
touch "$on_b/hold"
start_move stalled a
eventually 30 "" test -s "$on_a/large"
stop_rsync
rm "$on_b/large"
eventually 100 "no progress" k get volumemove stalled -o yaml
eventually 60 fenced cat "$on_b.kubus-mark"

say "the fence holds after a reboot without the control plane"
controllers=$(pid_on a controllers)
kill -STOP "$controllers" # they would evict this Pod before the reboot
k apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: late}
spec:
  nodeName: b
  containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "echo >/data/late"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]
YAML
eventually 30 "is moving to node a" k get events
eventually 10 late ls "$work/b/kubelet/known/pods/default"
kill_host b eth0 rnet
# Controllers that saw this Pod would end the move, because it is tied to the source. Only b's disk keeps it.
k delete pod late --force --grace-period 0 >/dev/null 2>&1
kill -KILL "$controllers"
k down >/dev/null
rm "$on_b/hold" "$work/b/logs/kubelet.log"
make_host b
connect b eth0 rnet 192.168.1.2/24
on b ip route add default via 192.168.1.1
on b kubus up >/dev/null &
eventually 60 "is moving to node a" cat "$work/b/logs/kubelet.log"
[[ ! -e $on_b/late ]]
k up >/dev/null
eventually 120 outdated cat "$on_b.kubus-mark"
runs_on a

say "a restored store doesn't return to the old files"
echo newer >"$on_a/rows"
k down >/dev/null
k restore "$backup" --replace >/dev/null
k up >/dev/null
eventually 90 "were moved to node a" k get events
why_db() { k why statefulset/db | tr -s ' \n' ' '; }
eventually 30 "how to get these newer files back" why_db
refuse "were moved to node a" k restore "$backup" --volumes
[[ ! -e $on_b ]]

say "the doctor's remedy brings the newer files, and only --replace those of the backup"
on b kubus doctor >"$work/doctor" || true
expect "were moved to node a" cat "$work/doctor"
lacks mkdir cat "$work/doctor"
remedy=$(grep -o 'rsync -[^`]*' "$work/doctor")
on b sh -c "${remedy/ADDRESS:STATE/$work/a}"
runs_on b
equal newer k exec db-0 -- busybox cat /data/rows
k scale statefulset/db --replicas 0 >/dev/null
eventually_gone 30 k get pod db-0
rm -r "$on_b"
refuse "--claim data-db-0 -n default --replace" k restore "$backup" --claim data-db-0
expect "restored on b" k restore "$backup" --claim data-db-0 -n default --replace
equal $'older\nnewer' cat {"$on_b","$on_a"}/rows

say "the target keeps its copy if the source is lost"
rm -r "$on_a"
k scale statefulset/db --replicas 1 >/dev/null
runs_on b
touch "$on_b/hold"
start_move orphaned a
eventually 60 fenced cat "$on_b.kubus-mark"
kill_host b eth0 rnet
eventually 60 NodeNotReady k get volumemove orphaned -o yaml
k node remove b --lost >/dev/null 2>&1
eventually_gone 30 ls "$on_a"
equal older cat "$on_a".stale-*/rows
k doctor >"$work/doctor" || true
expect "its move didn't finish" cat "$work/doctor"
