# shellcheck shell=bash
# Shared by the tests of VolumeSnapshots. They work in the namespace shop as ann, who has the role edit.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null && command -v mkfs.btrfs >/dev/null || exit 77
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# as USER COMMAND…: runs a program with nothing but that user's kubeconfig.
as() { env -u KUBUS_STATE PATH="$bin:$PATH" HOME="$work" KUBECONFIG="$work/$1.yaml" "${@:2}"; }
k() { as ann kubectl -n shop "$@"; }
planned() { as ann kubus plan "$@" -n shop || true; }

# start_shop: starts a node with a pool, and writes "first" to the claim data.
start_shop() {
  start_node --pool 1Gi
  kubus image import "$bin/../images/web.tar" >/dev/null
  kubus user create root --role cluster-admin --kubeconfig "$work/root.yaml" >/dev/null
  as root kubectl create namespace shop >/dev/null
  kubus user create ann --role edit -n shop --kubeconfig "$work/ann.yaml" >/dev/null
  claim data | k create -f - >/dev/null
  run_on data 'echo first >file'
  eventually 10 snapshots kubus get volumesnapshotclasses
}
# claim NAME [GROUP KIND SOURCE]: prints a manifest.
claim() {
  cat <<YAML
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec:
  storageClassName: snapshots
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 16Mi}}
YAML
  (($# == 1)) || say "  dataSourceRef: {apiGroup: '$2', kind: $3, name: $4}"
}
# pod CLAIM COMMAND: prints a manifest.
pod() {
  cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  restartPolicy: Never
  containers: [{name: c, image: "kubus.local/web:1", workingDir: /data, command: [sh, -c, "$2"], volumeMounts: [{name: v, mountPath: /data}]}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: $1}}]
YAML
}
# run_on CLAIM COMMAND: prints the command's output.
run_on() {
  pod "$@" | k create -f - >/dev/null
  eventually 60 Completed kubus get pod "$1" -n shop
  kubus logs "$1" -n shop
  kubus delete pod "$1" -n shop >/dev/null
}
# snapshot NAME CLAIM [CLASS]
snapshot() {
  k create -f - >/dev/null <<YAML
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: $1}
spec:
  source: {persistentVolumeClaimName: $2}
  ${3:+volumeSnapshotClassName: $3}
YAML
}
becomes_ready() { eventually 40 '<true>' k get volumesnapshot "$1" -o 'jsonpath=<{.status.readyToUse}{.status.error}>'; }
# file_in SNAPSHOT CLONE
file_in() {
  claim "$2" snapshot.storage.k8s.io VolumeSnapshot "$1" | k create -f - >/dev/null
  run_on "$2" 'cat file'
}
