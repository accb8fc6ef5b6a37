#!/usr/bin/env bash
# A Pod's two claims move to another machine and back while it writes. Moves that are refused, blocked or cancelled leave it on its files.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b
on a kubus up --address 10.77.0.1 >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
k() { on a kubus "$@"; }
laptop() { on a kubus "$@" --kubeconfig "$work/a/kubeconfig"; }
k image import "$bin/../images/web.tar" >/dev/null
k label node b disk=fast >/dev/null
k apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {disk: fast}
      terminationGracePeriodSeconds: 120
      containers:
        - name: c
          image: kubus.local/web:1
          command:
            - sh
            - -c
            - |
              trap 'while [ -e /wal/hold ]; do sleep 0.1; done; echo -n "stop " >>/data/runs; exit' TERM
              echo -n "$NODE " >>/data/runs
              while sleep 0.1; do echo row >>/wal/rows; done
          readinessProbe: {exec: {command: [sh, -c, '[ ! -e /wal/unfit-$NODE ]']}, periodSeconds: 1}
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          volumeMounts: [{name: data, mountPath: /data}, {name: wal, mountPath: /wal}]
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
    - {metadata: {name: wal}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db}
spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}
YAML
eventually 60 1/1 k get pod db-0
# files HOST CLAIM: its directory there.
files() { echo "$work/$1/kubelet/volumes/$(k get pvc "$2" -o 'jsonpath={.spec.volumeName}')"; }
runs() { cat "$(files "$1" data-db-0)/runs"; }
head -c 3M /dev/urandom >"$(files b data-db-0)/table"

say "what can't work is refused at the start"
refuse "there is no pvc/none" k volume move none --to a
refuse "there is no node c" k volume move data-db-0 --to c
refuse "it is on b already" k volume move data-db-0 --to b
refuse "pod/db-0 can't run on a: node(s) didn't match" k volume move data-db-0 --to a
k label node a disk=fast >/dev/null
refuse "kubus drain b --volumes" k drain b --timeout 1s

say "a budget holds a move back, and nobody can report for the source"
move=$(k volume move data-db-0 --to a --no-wait | cut -d ' ' -f 1)
eventually 20 "disruption budget db" k why "$move"
expect "is stuck" k why pvc/wal-db-0
refuse "is moving pvc/" k volume move wal-db-0 --to c
refuse "only the cluster" k patch "$move" --subresource status --type merge -p '{"status":{"copy":{"state":"Verified"}}}'
[[ $(runs b) == "b " ]]

say "a move that is deleted in its pause returns the Pod, also to a cordoned node"
touch "$(files b wal-db-0)/hold"
k delete pdb db >/dev/null
eventually 60 Stopping k get "$move"
k apply -f - >/dev/null <<<'{apiVersion: v1, kind: Pod, metadata: {name: reader}, spec: {containers: [{name: c, image: "kubus.local/web:1"}],
  volumes: [{name: v, persistentVolumeClaim: {claimName: data-db-0}}]}}'
eventually 10 "cancel the move" k why pod/reader
k delete pod reader >/dev/null
k delete "$move" --wait=false >/dev/null
eventually 10 Failed k get "$move"
rm "$(files b wal-db-0)/hold"
eventually 60 "b stop b" runs b

say "a drain moves both claims, with the last words of the Pod"
eventually 60 1/1 k get pod db-0
expect "would move to a. It has 3.0 MiB" laptop plan drain b --volumes
expect "moved from b to a" laptop drain b --volumes --timeout 120s
expect 1/1 k get pod db-0
eventually 60 "b stop b stop a" runs a
eventually 10 "from before its move" k get pv -o yaml
eventually 10 "b stop b stop" sh -c "cat $work/b/kubelet/volumes/moved-*/runs"
cmp "$work"/b/kubelet/volumes/moved-*/table "$(files a data-db-0)/table"

say "the way back is a move, which no undo reverts and no export repeats"
k uncordon b >/dev/null
k get volumemoves -o yaml >"$work/moves.yaml"
touch "$(files a wal-db-0)/unfit-b"
refuse "kubus volume move wal-db-0 --to a" k volume move pvc/wal-db-0 --to b --max-pause 10s
rm "$(files b wal-db-0)/unfit-b"
eventually 60 "b stop b stop a stop b" runs b
switch=$(k get pv "$(basename "$(files b data-db-0)")" -o 'jsonpath={.metadata.resourceVersion}')
expect "no undo moves files" k undo "$switch" --yes
expect "no undo moves files" k undo last --yes
k delete volumemoves --all >/dev/null
k apply -f "$work/moves.yaml" >/dev/null
eventually 10 "a copy of an earlier move" k get volumemoves
lacks ClaimLost k get events
[[ $(runs b) == "b stop b stop a stop b " ]]
