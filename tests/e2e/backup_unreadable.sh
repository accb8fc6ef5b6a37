#!/usr/bin/env bash
# A destination refuses downloads for a while. Its backups are then unchecked: none is called damaged, forgotten or deleted.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
# The archive's rclone has no server for WebDAV.
rclone serve webdav --help >/dev/null 2>&1 || exit 77
mkdir "$work/store"
rclone serve webdav --addr 127.0.0.1:8081 --dir-cache-time 0s "$work/store" 2>/dev/null &
"$(dirname "$0")/capped_proxy.py" 8080 8081 "$work/cap" 2>/dev/null &
export RCLONE_CONFIG_FAR_TYPE=webdav RCLONE_CONFIG_FAR_URL=http://127.0.0.1:8080

start_node
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: db}, spec: {terminationGracePeriodSeconds: 0, volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],
  containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "echo row >/data/rows; exec sleep 1000"], volumeMounts: [{name: v, mountPath: /data}]}]}}
YAML
eventually 60 row kubus exec db -- cat /data/rows
eventually 10 "" rclone lsf far:
backup() { kubus backup --volumes --to far:backups --keep 1; }
record() { kubus get configmap verified-backups -n kube-system -o yaml; }
first=$(backup 2>/dev/null | sed -n 's/^saved far:backups.//p')
first_still_counts() {
  [[ -e $work/store/backups/$first ]]
  expect "$first" record
  refuse "not found" kubus get configmap damaged-backups -n kube-system
  equal '[{}]' jq -c 'map(.damaged // {})' "$KUBUS_STATE/backup-ledger.json"
}

say "the repository's data can't be read"
echo /data/ >"$work/cap"
refuse "couldn't be checked, so no old backup was deleted" backup
first_still_counts
eventually 20 "daily cap" kubus why configmap/manual-backup -n kube-system

say "a verification can't read the archive, or the manifest"
for part in .kubus .volumes.json; do
  echo "$part" >"$work/cap"
  refuse "$first couldn't be checked" kubus backup --verify "far:backups/$first"
  first_still_counts
done

say "a backup can't read the earlier manifests"
refuse "was saved, but" backup
[[ -e $work/store/backups/$first ]]

say "afterwards, the same repository goes on"
rm "$work/cap"
last=$(backup 2>/dev/null | sed -n 's/^saved far:backups.//p')
equal "$work/store/backups/$last" echo "$work"/store/backups/*.kubus
repositories=("$work"/store/backups/*.volumes/*)
equal 1 echo "${#repositories[@]}"
expect "$last" record
expect kubus.io/backup-saved-at kubus get pvc data -o yaml
eventually_gone 20 kubus get problem configmap.manual-backup -n kube-system

say "a file that is altered is still damage"
flip "$(find "${repositories[0]}/index" -type f -print -quit)" 50
refuse "can't be restored" kubus backup --verify far:backups
lacks "$last" record
lacks kubus.io/backup-saved-at kubus get pvc data -o yaml
say passed
