# shellcheck shell=bash
# Claims in pools, for tests that define the command `admin`.
modprobe -q btrfs || true
grep -qw btrfs /proc/filesystems && [[ -e /dev/loop-control ]] || exit 77

# claim NAME SIZE [CLASS]
claim() {
  admin apply -f - >/dev/null <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
    spec: {storageClassName: ${3:-snapshots}, accessModes: [ReadWriteOnce], resources: {requests: {storage: $2}}}}"
}
# pod NAME: appends a line to the claim of that name at each start.
pod() {
  admin apply -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {terminationGracePeriodSeconds: 0,
    securityContext: {runAsUser: 1000}, volumes: [{name: data, persistentVolumeClaim: {claimName: $1}}], containers: [{name: c,
    image: 'kubus.local/web:1', command: [sh, -c, 'echo start >>/data/starts; exec sleep 1000'], volumeMounts: [{name: data, mountPath: /data}]}]}}"
}
# started NAME COUNT: waits until the Pod runs, and its claim has that many lines.
started() { eventually 60 "$2 /data/starts" admin exec "$1" -- busybox wc -l /data/starts; }
volume_of() { admin get pvc "$1" -o json | jq -r .spec.volumeName; }
# said ARGUMENT…: the output in one line, whatever the verdict is.
said() { { admin "$@" 2>&1 || true; } | tr -s ' \n' ' '; }
# devices FILE: the number of its loop devices.
devices() { losetup -j "$1" | wc -l; }
