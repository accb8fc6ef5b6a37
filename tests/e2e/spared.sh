#!/usr/bin/env bash
# What undo, prune and guards must leave alone, and the data that commands name before they destroy it.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"
export KUBECONFIG=$KUBUS_STATE/kubeconfig

kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
config() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1}, data: {$2}}"; }
# claim NAME [ANNOTATIONS]: with a volume whose data goes with the claim.
claim() {
  kubectl apply -f - >/dev/null <<<"{apiVersion: v1, kind: PersistentVolume, metadata: {name: $1}, spec: {capacity: {storage: 1Gi},
    accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete, storageClassName: disks, csi: {driver: disks.example.com, volumeHandle: $1}}}"
  kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1, labels: {app: shop}, annotations: {${2:-}}},
    spec: {accessModes: [ReadWriteOnce], storageClassName: disks, volumeName: $1, resources: {requests: {storage: 1Gi}}}}"
  eventually 20 Bound kubus get pvc "$1"
}
release() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: release, labels: {app: shop}}, data: {version: '$1'}}"; }

say "An undo doesn't delete what somebody else has added since"
kubus user create bob --role admin -n default --kubeconfig "$work/bob" >/dev/null
config rules "first: a" | kubus apply -f - >/dev/null
created=$(kubus get cm rules -o 'jsonpath={.metadata.resourceVersion}')
kubectl --kubeconfig "$work/bob" patch cm rules -p '{"data":{"second":"b"}}' >/dev/null
refuse "data.second" kubus undo "$created" --yes
equal b kubus get cm rules -o 'jsonpath={.data.second}'

say "A program's last change is its own"
kubectl create serviceaccount ci >/dev/null
kubectl create rolebinding ci --clusterrole admin --serviceaccount default:ci >/dev/null
cp "$work/bob" "$work/ci"
kubectl --kubeconfig "$work/ci" config set-credentials ci --token "$(kubectl create token ci)" >/dev/null
kubectl --kubeconfig "$work/ci" config set-context --current --user ci >/dev/null
config build "number: one" | kubus apply -f - --kubeconfig "$work/ci" >/dev/null
kubus undo last --yes --kubeconfig "$work/ci" >/dev/null
refuse "not found" kubus get cm build
equal b kubus get cm rules -o 'jsonpath={.data.second}'

say "No refusal has a Secret's value"
for data in '{password: "open-sesame!"}' '{password: [open-sesame]}' 'open-sesame'; do
  if kubus apply -f - >"$work/out" 2>&1 <<<"{apiVersion: v1, kind: Secret, metadata: {name: db}, data: $data}"; then exit 1; fi
  lacks sesame cat "$work/out"
done

say "Pruning spares marked claims, and names the data of the others"
claim marked "helm.sh/resource-policy: keep"
claim plain
release 1 | kubus apply -f - --prune -l app=shop >"$work/out" 2>&1
expect "Data: pvc/plain in default" cat "$work/out"
lacks "Data: pvc/marked" cat "$work/out"
equal "" kubus get pvc marked -o 'jsonpath={.metadata.deletionTimestamp}'

say "Pruning keeps the settings that old Pods or a rollback need"
# hashed NUMBER [SPEC]: a Deployment with the ConfigMap settings-NUMBER.
hashed() {
  kubus apply -f - --prune -l part=web 2>&1 <<<"{apiVersion: v1, kind: ConfigMap, metadata: {name: settings-$1, labels: {part: web}}}
--- {apiVersion: apps/v1, kind: Deployment, metadata: {name: web, labels: {part: web}}, spec: {${2:-} selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: web, envFrom: [{configMapRef: {name: settings-$1}}]}]}}}}"
}
hashed 1 >/dev/null
kubus rollout status deployment/web --timeout 20s >/dev/null
expect "keeps configmap/settings-1 -n default: pod/web-" hashed 2
eventually 20 "keeps configmap/settings-1 -n default: replicaset.apps/web-" hashed 2
eventually 20 "configmap/settings-1 pruned" hashed 2 "revisionHistoryLimit: 0,"
expect "configmap/settings-2 pruned" kubus apply -f - --prune -l part=web <<<"{apiVersion: v1, kind: ConfigMap, metadata: {name: last, labels: {part: web}}}"

say "A guard that reverts has deleted no claim"
claim guarded
release 2 | kubus apply -f - --prune -l app=shop --confirm 1s >"$work/out" 2>&1
expect "persistentvolumeclaim/guarded pruned if the changes stay" cat "$work/out"
eventually 20 1 kubus get cm release -o 'jsonpath={.data.version}'
equal Bound// kubus get pvc guarded -o 'jsonpath={.status.phase}/{.metadata.deletionTimestamp}/{.metadata.annotations.kubus\.io/pruned-by}'

say "It deletes the claim once it has kept the other changes"
claim outdated
kubus label pvc guarded app- >/dev/null
release 4 | kubus apply -f - --prune -l app=shop --guard 1s >"$work/out" 2>&1
expect "it has pruned the data" cat "$work/out"
kubus wait --for=delete pvc/outdated --timeout 20s >/dev/null

say "A confirmation lets it delete the claim, unless the command was taken back"
claim confirmed
release 5 | kubus apply -f - --prune -l app=shop --confirm 1m >/dev/null 2>&1
kubus undo last --yes >/dev/null
kubus confirm >/dev/null
eventually 20 "the changes were confirmed" kubus get guards -o yaml
equal Bound/ kubus get pvc confirmed -o 'jsonpath={.status.phase}/{.metadata.deletionTimestamp}'
release 7 | kubus apply -f - --prune -l app=shop --confirm 1m >/dev/null 2>&1
release 4 | kubus apply -f - >/dev/null
kubus confirm >/dev/null
eventually 20 "the objects have changed since" kubus get guards -o yaml
equal Bound/ kubus get pvc confirmed -o 'jsonpath={.status.phase}/{.metadata.deletionTimestamp}'
release 6 | kubus apply -f - --prune -l app=shop --confirm 1m >/dev/null 2>&1
kubus confirm >/dev/null
kubus wait --for=delete pvc/confirmed --timeout 20s >/dev/null

say "An undo of that deletion takes the whole command back"
refuse "the data of its volume confirmed doesn't return" kubus undo last --yes
equal 4 kubus get cm release -o 'jsonpath={.data.version}'

say "A deletion names the data"
kubus delete pvc guarded >"$work/out" 2>&1
expect "Data: pvc/guarded in default" cat "$work/out"

say "A Guard that a restore brings back reverts nothing"
release 3 | kubus apply -f - --confirm 10m >/dev/null
kubus backup "$work/guarded.kubus" >/dev/null 2>&1
kubus down >/dev/null
kubus restore "$work/guarded.kubus" --replace >/dev/null 2>&1
kubus up >/dev/null
eventually 30 "restored while it ran" kubus get guards -o yaml
equal 3 kubus get cm release -o 'jsonpath={.data.version}'
