#!/usr/bin/env bash
# The provisioner kubus.io/nfs with NFS-Ganesha, in a network of its own: directories are created and deleted over NFS 3 and 4, and
# failures are reported. No Pod mounts them here. Needs root.
[[ $EUID == 0 ]] && command -v ganesha.nfsd >/dev/null || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
source "$(dirname "$0")/lib.sh"
ip link set lo up
mount -t tmpfs run /run
share=$work/share
mkdir -p "$share/other" "$work/squashed" /run/rpcbind
echo precious >"$share/other/file"

cat >"$work/ganesha.conf" <<CONF
NFS_CORE_PARAM { NFS_Port = 12049; Enable_NLM = false; Enable_RQUOTA = false; Protocols = 3, 4; mount_path_pseudo = true; }
NFSV4 { Graceless = true; RecoveryRoot = "/run/recovery"; Only_Numeric_Owners = true; }
NFS_KRB5 { Active_krb5 = false; }
# The test changes the files directly.
MDCACHE { Dir_Chunk = 0; }
EXPORT_DEFAULTS { Access_Type = RW; Protocols = 3, 4; Attr_Expiration_Time = 0; }
EXPORT { Export_Id = 1; Path = "$share"; Pseudo = /share; Squash = None; FSAL { Name = VFS; } }
EXPORT { Export_Id = 2; Path = "$work/squashed"; Pseudo = /squashed; Squash = Root; FSAL { Name = VFS; } }
CONF
rpcbind -f &
eventually 10 portmapper rpcinfo -p 127.0.0.1
start_server() {
  : >"$work/ganesha.log"
  ganesha.nfsd -F -f "$work/ganesha.conf" -L "$work/ganesha.log" -p /run/ganesha.pid &
  server=$!
  eventually 30 "NFS SERVER INITIALIZED" cat "$work/ganesha.log"
}
kill_server() {
  kill -9 "$server"
  wait "$server" 2>/dev/null || true
}
start_server
kubus up --no-node >/dev/null

# claim NAME PARAMETERS MOUNT-OPTIONS [POLICY]: with a class of the same name.
claim() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $1}
provisioner: kubus.io/nfs
parameters: {$2}
mountOptions: [$3]
reclaimPolicy: ${4:-Delete}
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {storageClassName: $1, accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
YAML
}
# bound CLAIM: sets $volume.
bound() {
  eventually 30 Bound kubus describe pvc "$1"
  volume=$(kubus get pvc "$1" -o json | jq -r .spec.volumeName)
}
events() { kubus get events -A -o json | jq -r '.items[] | "\(.reason): \(.message)"'; }
good='server: 127.0.0.1, path: /share/'

for options in nfsvers=4.1,port=12049 vers=3 hard; do
  say "$options: a claim gets a directory, which is deleted without following links"
  claim data "$good" $options
  bound data
  expect "\"path\": \"/share/$volume\"" kubus get pv "$volume" -o json
  expect 777 stat -c %a "$share/$volume"
  mkdir -p "$share/$volume/a b/$(printf 'c/%.0s' {1..150})"
  touch "$share/$volume/a b/c/"{1..200} "$share/$volume/.hidden"
  ln -s ../other "$share/$volume/link"
  ln -s nowhere "$share/$volume/broken"
  chown -R 1000 "$share/$volume/a b"
  kubus delete pvc data >/dev/null
  eventually_gone 30 kubus get pv "$volume"
  refuse "No such file" ls "$share/$volume"
  expect precious cat "$share/other/file"
done

say "expansion; Retain keeps the data"
claim kept "$good" port=12049 Retain
bound kept
kubus patch pvc kept -p '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}' >/dev/null
eventually 10 2Gi kubus get pvc kept
kubus delete pvc kept >/dev/null
eventually 10 Released kubus get pv "$volume"
kubus delete pv "$volume" >/dev/null
eventually_gone 10 kubus get pv "$volume"
expect "$volume" ls "$share"

say "mistakes are reported"
claim unknown "$good, share: /x" ''
claim nameless 'path: /share' ''
claim missing 'server: 127.0.0.1, path: /missing' port=12049
claim squashed 'server: 127.0.0.1, path: /squashed' port=12049
for text in "parameters.share is unknown" "parameters.server must be" "can't reach 127.0.0.1:/missing" no_root_squash; do
  eventually 20 "$text" events
done
kubus delete pvc unknown nameless missing squashed >/dev/null

say "a deletion waits for the server, and needs no class"
claim data "$good" port=12049
bound data
kubus delete storageclass data kept unknown nameless missing squashed >/dev/null
kill_server
kubus delete pvc data >/dev/null
eventually 20 "VolumeFailedDelete: can't reach" events
kill -STOP "$(pid_of cloud)" # otherwise it could delete the volume and exit before it is killed
start_server
kill -9 "$(pid_of cloud)" # its successor exits after the deletion, so a poll could miss it
eventually_gone 40 kubus get pv "$volume"
refuse "No such file" ls "$share/$volume"
eventually_gone 10 grep -q '"cloud"' "$KUBUS_STATE/run/status.json"
kill_server
say "ok"
