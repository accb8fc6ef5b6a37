# shellcheck shell=bash disable=SC2154
# A namespace with a claim on the machine a, and its users on the machine "user". Source it after lab.sh.
to=$work/secret-place
# make_shop: creates the namespace and its claim, and sets $volume to the claim's directory.
make_shop() {
  on a kubus apply -n shop -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, annotations: {volume.kubernetes.io/selected-node: a}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata:
  name: web
  annotations: {backup.kubus.io/before: "echo >/data/frozen", backup.kubus.io/after: "busybox rm /data/frozen"}
spec:
  nodeName: a
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "kubus.local/web:1", command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
YAML
  eventually 60 Running on a kubus get pod web -n shop
  # shellcheck disable=SC2034
  volume=$work/a/kubelet/volumes/$(on a kubus get pvc data -n shop -o 'jsonpath={.spec.volumeName}')
}
# make_user NAME ROLE NAMESPACE
make_user() { on a kubus user create "$1" --role "$2" -n "$3" --kubeconfig "$work/$1.yaml" >/dev/null; }
# as NAME ARGUMENT…: `kubus volume` on a computer without restic.
as() { on user env PATH=/nowhere "$bin/kubus" volume "${@:2}" --kubeconfig "$work/$1.yaml"; }
limit() { on a kubus annotate namespace shop --overwrite "kubus.io/user-backups=$1" >/dev/null; }
# count PATTERN: the number of matching paths in the namespace's folder.
count() { find "$to"/users/shop_*/ -mindepth 1 -maxdepth 1 -name "$1" | wc -l; }
