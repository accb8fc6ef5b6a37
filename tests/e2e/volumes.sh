#!/usr/bin/env bash
# Persistent volumes: a claim's data outlives its Pods, also those of a StatefulSet's kind; backup agents, expansion, protection, deletion.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

start_node --keep-volume-hours 0
kubus image import "$bin/../images/web.tar" >/dev/null
volumes=$KUBUS_STATE/kubelet/volumes

# pod NAME CLAIM COMMAND: a Pod that runs the command once, with the claim at /data.
pod() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: kubus.local/web:1
    imagePullPolicy: Never
    command: [sh, -c, "$3"]
    volumeMounts: [{name: data, mountPath: /data}, {name: scratch, mountPath: /scratch}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: $2}}, {name: scratch, emptyDir: {}}]
YAML
}
mounts_in_state() { findmnt -rn -o TARGET | grep -F "$KUBUS_STATE/" | sort; }
claim() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: $2}}
YAML
}

# Like Velero's agent, it starts before the Pods whose volumes it reads.
kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: agent}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    command: [sleep, "1000"]
    volumeMounts: [{name: pods, mountPath: /host_pods, mountPropagation: HostToContainer}]
  volumes: [{name: pods, hostPath: {path: /var/lib/kubelet/pods}}]
YAML
eventually 30 Running kubus get pod agent

say "a Pod whose claim is missing says so"
pod writer data "echo votes > /data/file"
eventually 20 'persistentvolumeclaim \"data\" not found' kubus get pod writer -o json

say "the default class waits for the Pod, then its volume is created"
claim data 10Mi
eventually 30 Completed kubus get pod writer
expect Bound kubus get pvc data
expect '"storageClassName": "local"' kubus get pvc data -o json
volume=$(ls "$volumes")
expect "$volume" kubus get pvc data

say "a second Pod reads what the first has written"
expect deleted kubus delete pod writer
eventually_gone 20 kubus get pod writer
pod reader data "cat /data/file && sleep 1000"
eventually 30 Running kubus get pod reader
eventually 10 votes kubus logs reader

say "a backup agent reads and restores the files of the claim and of an emptyDir"
found="/host_pods/$(field reader metadata.uid)/volumes/*"
kubus exec reader -- sh -c 'echo notes >/scratch/file'
equal $'votes\nnotes' kubus exec agent -- sh -c "cat $found/$volume/file $found/scratch/file"
kubus exec agent -- sh -c "cd $found/$volume && echo restored >other"
equal restored kubus exec reader -- cat /data/other

say "a Pod that is removed while its kubelet is dead leaves the claim's files"
uid=$(field reader metadata.uid)
kill -STOP "$(pid_of kubelet)"
kubus delete pod reader --force --grace-period 0 >/dev/null
kill_component kubelet
eventually_gone 30 test -e "$KUBUS_STATE/kubelet/pods/$uid"
pod reader data "cat /data/file && sleep 1000"
eventually 30 votes kubus logs reader

say "an administrator's disks stay mounted, and a claim waits for its disk"
expect deleted kubus delete pod reader
disk=$work/disk images=$KUBUS_STATE/containerd/root/extra
mkdir "$disk" "$images"
mv "$volumes/$volume"/* "$disk"
trap 'rc=$?; set +e; umount -l "$volumes/$volume" "$images" 2>/dev/null; (exit $rc); cleanup' EXIT
mount --bind "$disk" "$volumes/$volume"
mount -t tmpfs -o size=1m disk "$images"
pod reader data "cat /data/file && sleep 1000"
eventually 30 votes kubus logs reader
kubus down --force >/dev/null
equal "$images"$'\n'"$volumes/$volume" mounts_in_state
umount "$volumes/$volume" "$images"
expect ready kubus up
kubus delete pod reader >/dev/null
pod reader data "cat /data/file && sleep 1000"
eventually 30 "its disk isn't mounted at $volumes/$volume" kubus get pod reader -o json
mount --bind "$disk" "$volumes/$volume"
eventually 30 votes kubus logs reader

say "its files can return to the node's own disk"
expect deleted kubus delete pod reader
umount "$volumes/$volume"
cp "$disk/file" "$volumes/$volume"
pod reader data "cat /data/file && sleep 1000"
eventually 30 votes kubus logs reader

say "a claim in use is protected; without Pods it goes, and its data with it"
claim data 20Mi
eventually 10 '"storage": "20Mi"' kubus get pv "$volume" -o json
kubus delete pvc data --wait=false >/dev/null
eventually 10 deletionTimestamp kubus get pvc data -o json
expect votes cat "$volumes/$volume/file"
expect deleted kubus delete pod reader
eventually_gone 20 kubus get pvc data
eventually_gone 20 kubus get pv "$volume"
[[ ! -e $volumes/$volume ]] || { say "FAILED: the directory is left"; exit 1; }

say "a deleted default class stays deleted"
expect deleted kubus delete storageclass local
kubus down --force >/dev/null
expect ready kubus up
refuse "not found" kubus get storageclass local
say "ok"
