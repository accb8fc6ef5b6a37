#!/usr/bin/env bash
# A machine with the only copy of claims loses power. The claims and their backups are named, one command restores them where their Pods
# can run, and the machine returns without using or losing its stale copies.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b c
admin() { on a kubus "$@"; }
admin up --address 10.77.0.1 >/dev/null
read -ra join < <(admin token create)
for host in b c; do on $host "${join[@]}" >/dev/null; done
admin image import "$bin/../images/web.tar" >/dev/null
admin label node b disk=fast >/dev/null
# database NAME CLAIM…: a StatefulSet that writes a line to its first claim at each start.
database() {
  local claim claims="" mounts=""
  for claim in "${@:2}"; do
    claims+="{metadata: {name: $claim}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}},"
    mounts+="{name: $claim, mountPath: /$claim},"
  done
  admin apply -f - >/dev/null <<YAML
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: $1}, spec: {selector: {matchLabels: {app: $1}}, volumeClaimTemplates: [$claims],
  template: {metadata: {labels: {app: $1}}, spec: {nodeSelector: {disk: fast}, terminationGracePeriodSeconds: 0, containers: [
    {name: c, image: "kubus.local/web:1", command: [sh, -c, "echo start >>/$2/starts; exec sleep 1000"], volumeMounts: [$mounts]}]}}}}
YAML
  eventually 60 start admin exec "$1-0" -- busybox cat "/$2/starts"
}
# directory HOST CLAIM
directory() { echo "$work/$1/kubelet/volumes/$(admin get pvc "$2" -o json | jq -r .spec.volumeName)"; }
# unwrapped ARGUMENT…: the output in one line, whatever the verdict is.
unwrapped() { { admin "$@" 2>&1 || true; } | tr -s ' \n' ' '; }
database db data wal
data=$(directory b data-db-0)
head -c 1M /dev/urandom >"$data/rows"
admin backup --volumes --to "$work/backups" --define own >/dev/null 2>&1
echo sound >"$data/sound"
eventually 30 "saved user-" admin volume backup
echo later >"$data/later"
torn=$(admin backup --volumes --to "$work/backups" | sed -n 's/^saved //p')
mark_torn "${torn%.kubus}.volumes.json" data-db-0
admin delete configmap verified-backups -n kube-system >/dev/null
admin backup --verify "$torn" >/dev/null
database new data
admin apply -f - >/dev/null <<'YAML'
{apiVersion: apps/v1, kind: Deployment, metadata: {name: reader}, spec: {selector: {matchLabels: {app: reader}},
  template: {metadata: {labels: {app: reader}}, spec: {volumes: [{name: data, persistentVolumeClaim: {claimName: data-new-0}}],
    containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "exec sleep 1000"]}]}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: plain, labels: {app: plain}},
  spec: {nodeName: b, containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "exec sleep 1000"]}]}}
YAML
for app in reader plain; do eventually 60 1/1 admin get pods -l "app=$app"; done

say "the claims are named, with a backup only if it has them"
unwrapped plan lose b >"$work/out"
expect "data-db-0 -n default has its only copy on b. Its last verified backup is from" cat "$work/out"
expect "ago, and may be corrupt" cat "$work/out"
expect "data-new-0 -n default has its only copy on b. It has no verified backup" cat "$work/out"
admin apply -f - >/dev/null <<'YAML'
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: disks},
 rules: [{apiGroups: [""], resources: [nodes, persistentvolumes], verbs: [get, list, watch]}]}
YAML
admin user create ann --role disks --kubeconfig "$work/ann" >/dev/null
expect "is on b. You may not read whether it has a backup" unwrapped why node/b --kubeconfig "$work/ann"

say "b loses power, and is removed"
kill_host b eth0 lan
expect "wal-db-0 -n default is on b. Its last verified backup is from" unwrapped why node/b
eventually 30 "The machine doesn't answer" unwrapped why node/b
# The Pods are still Ready.
unwrapped why deployment/reader >"$work/out"
for text in "node/b: The machine doesn't answer" "data-new-0 is on b. It has no verified backup" "kubus node remove b --lost"; do
  expect "$text" cat "$work/out"
done
refuse "kubus node remove b --lost" admin restore --lost b
refuse "check the name" admin restore --lost zz
refuse "a kubeconfig isn't enough" admin restore --lost b --state "$work/laptop"
unwrapped node remove b --lost >"$work/out"
for text in "Its last verified backup is from" "It has no verified backup" "run: kubus restore --lost b"; do expect "$text" cat "$work/out"; done
for subject in pvc/data-db-0 statefulset/db; do expect "kubus restore --lost b" unwrapped why $subject; done
unwrapped why deployment/reader >"$work/out"
for text in "no longer in the cluster" "data-new-0 is on b" "join b again with its disk"; do expect "$text" cat "$work/out"; done
expect "The node b is no longer in the cluster" unwrapped why pod/plain
admin delete deployment reader >/dev/null
admin delete pod db-0 --force --grace-period 0 >/dev/null 2>&1
eventually 30 "nodes are available" unwrapped why statefulset/db
expect "kubus restore --lost b" unwrapped why statefulset/db

say "the claims of a Pod go where it can run, also while only its template exists, and come from one sound backup"
refuse "data-db-0 in default: FAILED: no node fits" admin restore --lost b
admin scale statefulset/db --replicas 0 >/dev/null
eventually_gone 20 admin get pod db-0
admin label node a disk=fast >/dev/null
wal=$(echo "$work"/backups/users/*/*.volumes/default_wal-*)
mv "$wal" "$work/away"
refuse "data-db-0 in default: restored on a" admin restore --lost b
mv "$work/away" "$wal"
admin scale statefulset/db --replicas 1 >/dev/null
# Without the first claim on a, the scheduler would prefer c.
admin label node c disk=fast >/dev/null
unwrapped restore --lost b >"$work/out"
expect "wal-db-0 in default: restored on a, moved from b; the backup is $work/backups/users/" cat "$work/out"
expect "kubus restore $torn --claim wal-db-0" cat "$work/out"
grep -qE "wal-db-0 in default: its newest backup, from [^,]+, .* It gets the one from [^,]+, and lacks all later writes.* restored on a" "$work/out"
eventually 60 rows admin exec db-0 -- busybox ls /data
cmp "$data/rows" "$(directory a data-db-0)/rows"
equal $'rows\nsound\nstarts' ls "$(directory a data-db-0)"
refuse "data-new-0 in default: FAILED: it has no verified backup" admin restore --lost b
refuse "1 of 1 claims" admin restore --lost b

say "b starts again, and no Pod gets its copies"
make_host b
connect b eth0 lan 10.77.0.2/24
expect "the cluster refuses this machine" on b kubus up --wait 0
refuse "$data may be a stale copy" on b kubus doctor
equal start cat "$data/starts"

say "b joins again: the restored claims' copies are set aside, and the other is used"
expect "$data.stale-1" on b "${join[@]}"
admin label node b disk=fast >/dev/null
admin delete pod new-0 >/dev/null
eventually 60 start admin exec new-0 -- busybox sed 1d /data/starts
on b kubus doctor >"$work/out" || true
expect "$data.stale-1 is a stale copy" cat "$work/out"
equal $'start\nlater' cat "$data".stale-1/{starts,later}

say "a damaged backup no longer counts"
expect "ago, in a folder of the same machine" unwrapped why node/a
flip "$torn" 1000
refuse "can't be restored" admin backup --verify "$work/backups"
expect "data-db-0 -n default is on a. It has no verified backup" unwrapped why node/a
say passed
