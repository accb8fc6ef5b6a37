# shellcheck shell=bash disable=SC2034,SC2154
# For tests of cloned machines in life/in-lab, whose first machine is m1. Source it after ../lib.sh.
state=$LAB/disk/state
trap 'rc=$?; ((rc == 0)) || tail -n 8 "$LAB"/disks/*/state/logs/{machine,supervisor}.log; rm -rf "$work"; exit $rc' EXIT

# clone_disk ORIGINAL NEW: the original is off. The new machine gets a copy of its state directory, and stays on.
clone_disk() {
  power_on "$2"
  cp -a "$LAB/disks/$1/state" "$LAB/disks/$2/"
}
# start_database NODE: a Pod with a claim.
start_database() {
  on m1 kubus image import "$bin/../images/web.tar" >/dev/null
  on m1 kubus apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {nodeSelector: {kubernetes.io/hostname: $1}, terminationGracePeriodSeconds: 0,
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],
  containers: [{name: c, image: "kubus.local/web:1", command: [httpd, -f, -p, "8080", -h, /data], volumeMounts: [{name: data, mountPath: /data}]}]}}
YAML
  eventually 90 running database_on "$1"
}
# database_on MACHINE
database_on() { if on "$1" pgrep -x httpd >/dev/null; then echo running; else echo absent; fi; }
node_field() { on m1 kubus get node "$1" -o json | jq -r "$2"; }
# address_of NODE: in its status and in its credential.
address_of() {
  echo "[$(node_field "$1" '.status.addresses[0].address') $(on m1 kubus get nodecredential "$1" -o json | jq -r .spec.address)]"
}
holder_of() { node_field "$1" '.metadata.annotations["kubus.io/holder"]'; }
boot_of() { on "$1" cat /proc/sys/kernel/random/boot_id; }
problems() { on m1 kubus get clusterproblems -o json | jq -c '[.items[].spec.reason]'; }
