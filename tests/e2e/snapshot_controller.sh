#!/usr/bin/env bash
# Kubernetes' snapshot controller and its definitions, beside the controller of Kubus. The test plays another driver's sidecar.
[[ $EUID == 0 ]] || exit 77
tests=$(realpath "$(dirname "$0")/..")
if [[ ${1:-} != inside ]]; then
  tools=$("$tests/tools" kubectl helm snapshotter) || exit
  PATH=$tools:$PATH exec "$tests/e2e/isolated" "$0" inside
fi
source "$(dirname "$0")/volume_snapshots_lib.sh"
definitions=$(dirname "$(realpath "$(command -v snapshot-controller)")")/crd
start_shop
snapshot before data
becomes_ready before

as root kubectl create -f - >/dev/null <<YAML
---
{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotClass, driver: csi.example.com, deletionPolicy: Delete,
 metadata: {name: other, annotations: {snapshot.storage.kubernetes.io/is-default-class: "true"}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: other},
 spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: csi.example.com, volumeHandle: disk}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: other, namespace: shop},
 spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
YAML
snapshot-controller --kubeconfig "$work/root.yaml" --resync-period 2s &>"$KUBUS_STATE/logs/snapshot-controller.log" &
eventually 30 bound-protection k get volumesnapshot before -o yaml

content_of() { k get volumesnapshot "$1" -o 'jsonpath=snapcontent-{.metadata.uid}'; }
# both_work NAME
both_work() {
  snapshot "$1" data
  snapshot "$1-typo" typo snapshots
  snapshot "$1-other" other
  becomes_ready "$1"
  eventually 20 patched as root kubectl patch vsc "$(content_of "$1-other")" --subresource status --type merge \
    -p '{"status": {"readyToUse": true, "snapshotHandle": "theirs", "creationTime": 1, "restoreSize": 1024}}'
  becomes_ready "$1-other"
  lacks kubus.io k get volumesnapshot "$1-other" -o yaml
  rests
}
say "both controllers work with the short definitions"
both_work short

say "the usual definitions replace them"
as root kubectl apply --dry-run=server -f "$definitions" &>/dev/null
as root kubectl apply --dry-run=server --server-side -f "$definitions"
mkdir "$work/chart" && cp -r "$definitions" "$work/chart/templates"
say '{apiVersion: v2, name: definitions, version: 1.0.0}' >"$work/chart/Chart.yaml"
as root helm install definitions "$work/chart" --take-ownership >/dev/null
kill_component controllers
both_work usual
expect READYTOUSE k get volumesnapshots
run_on data 'echo second >file'

say "a deletion ends, and its undo brings back the files"
expect "volumesnapshot/before in shop: its files" planned delete volumesnapshot before
content=$(content_of before)
k delete volumesnapshot before short-typo --timeout 30s
eventually_gone 10 kubus get volumesnapshotcontent "$content"
kubus undo volumesnapshot/before -n shop --yes
becomes_ready before
equal first file_in before restored

say "neither fights over a snapshot that has lost its files or its class"
k delete "$(k get localsnapshots -o name | grep /short-)"
eventually 10 "doesn't exist" k get volumesnapshot short -o 'jsonpath={.status.error.message}'
k patch volumesnapshot usual --type merge -p '{"spec": {"volumeSnapshotClassName": "gone"}}'
eventually 10 "not found" k get volumesnapshot usual -o 'jsonpath={.status.error.message}'
lacks as-source-protection k get pvc data -o 'jsonpath={.metadata.finalizers}'
