#!/usr/bin/env bash
# A claim changes its class on a single machine while its Pod writes, and then moves from pool to pool.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b
k() { on a kubus "$@"; }
k up --pool 1Gi >/dev/null
k image import "$bin/../images/web.tar" >/dev/null
# apply_claim SIZE [FIELD]
apply_claim() {
  k apply -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: $1}}, ${2:-}}}"
}
apply_claim 2Mi >/dev/null
k apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: c
          image: kubus.local/web:1
          command: [sh, -c, 'trap "echo -n \) >>/data/runs; exit" TERM; echo -n \( >>/data/runs; while sleep 0.1; do echo row >>/data/rows; done']
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
YAML
eventually 60 1/1 k get pod db-0
volume=$(k get pvc data -o 'jsonpath={.spec.volumeName}')
plain=$work/a/kubelet/volumes/$volume pooled=$work/a/kubelet/pool/volumes/$volume
head -c 3M /dev/urandom | tee "$work/table" >"$plain/table"
runs() { k exec db-0 -- cat /data/runs; }
# read_in_pod CLAIM: a Pod of that name prints the runs.
read_in_pod() {
  k apply -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {restartPolicy: Never, volumes: [{name: v, persistentVolumeClaim: {claimName: $1}}],
    containers: [{name: c, image: 'kubus.local/web:1', command: [cat, /v/runs], volumeMounts: [{name: v, mountPath: /v}]}]}}"
}

say "what can't work is refused"
refuse "there is no StorageClass fast" k volume move data --class fast
refuse "without snapshots already" k volume move data --class local
refuse "raise its request first" k volume move data --class snapshots
apply_claim 16Mi >/dev/null
eventually 10 16Mi k get pv

say "a Pod can start during the copy, and a cancelled conversion leaves nothing"
k apply -f - >/dev/null <<<'{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db}, spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}}'
move=$(k volume move data --class snapshots --force --no-wait | cut -d ' ' -f 1)
eventually 20 "disruption budget db" k get "$move"
read_in_pod data
eventually 60 "(" k logs data
k delete "$move" pdb/db pod/data >/dev/null
eventually_gone 20 on a ls "$pooled"

say "the claim gets a subvolume with a quota, and its old files stay"
k backup "$work/before.kubus" >/dev/null
expect "now has the class snapshots" k volume move data --class snapshots
eventually 60 "()(" runs
on a cmp "$work/table" "$pooled/table"
equal "()" cat "$work"/a/kubelet/volumes/moved-*/runs
refuse "quota exceeded" on a fallocate -l 40M "$pooled/large"
equal "snapshots pvc-${volume#pvc-}" k get pvc data -o 'jsonpath={.spec.storageClassName} pvc-{.metadata.uid}'
apply_claim 16Mi >/dev/null
refuse storageClassName apply_claim 16Mi "storageClassName: local"
refuse "set its class to snapshots" k patch pvc data -p '{"spec":{"storageClassName":"local"}}'
apply_claim 16Mi "storageClassName: snapshots" >/dev/null

say "after a restore of the objects, the Pod waits for the newer files"
k down >/dev/null
k restore "$work/before.kubus" --replace >/dev/null
k up >/dev/null
eventually 60 "were moved to another class" k get pod db-0 -o yaml
# shellcheck disable=SC2016 # the command is between backticks
repair=$({ k doctor 2>&1 || true; } | grep -o '`rsync[^`]*' | tr -d '`')
on a sh -c "$repair"
eventually 60 "()()(" runs
refuse "move it away first" k volume move data --class snapshots
on a rm -r "$pooled"
k volume move data --class snapshots >/dev/null

say "a drain moves it from pool to pool, and its snapshot stays behind"
k volume snapshot data >/dev/null
snapshot=$(k get localsnapshots -o 'jsonpath={.items[?(@.spec.reason=="Manual")].metadata.name}')
k up --restart --address 10.77.0.1 >/dev/null
read -ra join < <(k token create)
on b "${join[@]}" --pool 1Gi >/dev/null
expect "snapshots stay in the pool of a" k drain a --volumes --timeout 90s
on b cmp "$work/table" "$work/b/kubelet/pool/volumes/$volume/table"
refuse "can only be cloned" k volume revert data --to "$snapshot"
k uncordon a >/dev/null

say "it returns to a plain directory on the other machine, and the old subvolumes can be deleted"
k volume move data --class local --to a >/dev/null
cmp "$work/table" "$plain/table"
mapfile -t old < <(k get pv -o name | grep moved-)
k delete "${old[@]}" >/dev/null
equal "" on b ls "$work/b/kubelet/pool/volumes"

say "the snapshot can still be cloned"
k volume clone data past --at "$snapshot" >/dev/null
read_in_pod past
eventually 30 "()()(" k logs past
