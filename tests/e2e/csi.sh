#!/usr/bin/env bash
# A CSI node plugin in a Pod, with the usual host paths. The test plays the attacher and the resizer.
[[ $EUID == 0 ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount --propagation private "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network

start_plugin() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: plugin}
spec:
  containers:
  - name: c
    image: kubus.local/web:1
    command: [/bin/sh, -c, '/bin/busybox ln -s /usr/lib /usr/lib64 /; exec /usr/bin/python3 -u /plugin/csi_plugin.py /plugin/data']
    securityContext: {privileged: true}
    volumeMounts:
    - {name: usr, mountPath: /usr, readOnly: true}
    - {name: work, mountPath: /plugin}
    - {name: socket, mountPath: /csi}
    - {name: registry, mountPath: /var/lib/kubelet/plugins_registry}
    - {name: plugins, mountPath: /var/lib/kubelet/plugins, mountPropagation: Bidirectional}
    - {name: pods, mountPath: /var/lib/kubelet/pods, mountPropagation: Bidirectional}
  volumes:
  - {name: usr, hostPath: {path: /usr}}
  - {name: work, hostPath: {path: $work/plugin}}
  - {name: socket, hostPath: {path: /var/lib/kubelet/plugins/disks.example.com, type: DirectoryOrCreate}}
  - {name: registry, hostPath: {path: /var/lib/kubelet/plugins_registry/, type: Directory}}
  - {name: plugins, hostPath: {path: /var/lib/kubelet/plugins, type: Directory}}
  - {name: pods, hostPath: {path: /var/lib/kubelet/pods, type: Directory}}
YAML
}
set_status() { kubus patch "$1" "$2" --subresource status -p "{\"status\": $3}" >/dev/null; }
show() { kubus get "$1" -o json | jq -c "[.items[] | $2]"; }
mounts() { echo "$(grep -c 'kubernetes.io[~/]csi' /proc/self/mountinfo) mounts"; }

mkdir -p "$work/plugin/data"
cp "$(dirname "$0")/csi_plugin.py" "$work/plugin"
start_node
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<YAML
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: disks.example.com}
spec: {podInfoOnMount: true, volumeLifecycleModes: [Persistent, Ephemeral], tokenRequests: [{audience: vault}], serviceAccountTokenInSecrets: true}
---
apiVersion: v1
kind: Secret
metadata: {name: login, namespace: kube-system}
stringData: {password: open}
---
apiVersion: v1
kind: Secret
metadata: {name: own}
stringData: {key: mine}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadWriteOnce]
  mountOptions: [noatime]
  csi: {driver: disks.example.com, volumeHandle: d1, fsType: ext4, nodeStageSecretRef: {name: login, namespace: kube-system}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: "", resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: user}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 1000, fsGroup: 2000}
  containers:
  - name: c
    image: kubus.local/web:1
    command: [sh, -c, "echo votes > /data/file && sleep 1000"]
    volumeMounts: [{name: data, mountPath: /data}, {name: inline, mountPath: /inline}]
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: data}}
  - {name: inline, csi: {driver: disks.example.com, nodePublishSecretRef: {name: own}}}
YAML

say "the plugin registers"
start_plugin
eventually 30 registered kubus logs plugin
eventually 10 '"allocatable":{"count":5}' show csinodes .spec.drivers
equal '["north"]' show nodes '.metadata.labels["disks.example.com/zone"]'

say "the Pod starts when its volume is attached"
eventually 10 "disks.example.com^d1" show nodes .status.volumesInUse
eventually 10 '["disk"]' show volumeattachments .spec.source.persistentVolumeName
set_status volumeattachment "$(show volumeattachments .metadata.name | jq -r '.[0]')" '{"attached": true, "attachmentMetadata": {"lun": "3"}}'
eventually 30 votes cat "$work/plugin/data/d1/file"
equal 2000 stat -c %g "$work/plugin/data/d1/file"
for text in "stage d1 {'lun': '3'} {'password': 'open'} ext4 noatime mode 1" "'key': 'mine'" "pod.name': 'user'" '{"vault":{"token":"'; do
  expect "$text" kubus logs plugin
done
equal "3 mounts" mounts

say "a restarted kubelet finishes an expansion"
kill_component kubelet
kubus patch pv disk -p '{"spec": {"capacity": {"storage": "2Mi"}}}' >/dev/null
set_status pvc data '{"allocatedResourceStatuses": {"storage": "NodeResizePending"}}'
eventually 20 '["2Mi"]' show pvc .status.capacity.storage
expect "expand d1 2097152" kubus logs plugin
node=$(show nodes '.status | "\(.addresses[0].address):\(.daemonEndpoints.kubeletEndpoint.Port)"' | jq -r '.[0]') pki=$KUBUS_STATE/pki
eventually 10 'kubelet_volume_stats_capacity_bytes{namespace="default",persistentvolumeclaim="data"}' \
  curl -sS --noproxy '*' --cacert "$pki/ca.crt" --cert "$pki/admin.crt" --key "$pki/admin.key" "https://$node/metrics"

say "without its plugin, a deleted Pod stays, and so do the files"
kubus delete pod plugin >/dev/null
eventually 10 '[0]' show csinodes '(.spec.drivers | length)'
kubus delete pod user --wait=false >/dev/null
eventually 30 "the CSI driver disks.example.com: it isn't registered" kubus describe pod user
start_plugin
eventually_gone 30 kubus get pod user
expect "unstage d1" kubus logs plugin
equal "0 mounts" mounts
equal votes cat "$work/plugin/data/d1/file"
eventually 10 '[]' show volumeattachments .
eventually 10 '[null,null]' show nodes '.status.volumesInUse, .status.volumesAttached'
say "ok"
