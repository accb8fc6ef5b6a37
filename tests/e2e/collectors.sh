#!/usr/bin/env bash
# What collectors of metrics and logs find: HTTPS on the node's port, nodes/proxy, /var/log and /var/lib/kubelet.
[[ $EUID == 0 ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount --propagation private "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network
# In this namespace the cluster is the machine's default one, and the machine's own paths are out of reach.
for dir in /var/log /var/lib; do mount -t tmpfs private $dir; done
mkdir /var/lib/small
mount -t tmpfs -o size=1m,nr_inodes=100 small /var/lib/small
echo "root:x:0:0::$work:/bin/sh" >"$work/passwd"
mount --bind "$work/passwd" /etc/passwd
KUBUS_STATE=$work/.kubus/default
pki=$KUBUS_STATE/pki

start_node --node n1
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: ServiceAccount
metadata: {name: scraper}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: scraper}
rules: [{apiGroups: [""], resources: [nodes/metrics], resourceNames: [n1], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: scraper}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: scraper}
subjects: [{kind: ServiceAccount, namespace: default, name: scraper}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: small}
spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/small}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: small}
spec: {accessModes: [ReadWriteOnce], storageClassName: "", resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: own}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: collector}
spec:
  serviceAccountName: scraper
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    command: [sh, -c, 'echo "first words"; sleep 1000']
    resources: {limits: {cpu: 500m, memory: 64Mi}}
    readinessProbe: {exec: {command: [test, -e, /small/file]}, periodSeconds: 1}
    volumeMounts: [{name: logs, mountPath: /var/log}, {name: kubelet, mountPath: /kubelet}, {name: small, mountPath: /small}, {name: own, mountPath: /own}]
  volumes:
  - {name: logs, hostPath: {path: /var/log}}
  - {name: kubelet, hostPath: {path: /var/lib/kubelet, type: Directory}}
  - {name: small, persistentVolumeClaim: {claimName: small}}
  - {name: own, persistentVolumeClaim: {claimName: own}}
YAML
eventually 30 "first words" kubus logs collector
eventually 30 :// field collector status.containerStatuses.0.containerID
uid=$(field collector metadata.uid) id=$(field collector status.containerStatuses.0.containerID)
token=$(kubus exec collector -- cat /var/run/secrets/kubernetes.io/serviceaccount/token)
node=https://192.0.2.10:$(kubus get node n1 -o json | jq .status.daemonEndpoints.kubeletEndpoint.Port)
proxy=$(awk '/server:/ {print $2}' "$KUBUS_STATE/kubeconfig")/api/v1/nodes/n1/proxy
get() { curl -sS -m 20 --noproxy '*' --fail-with-body --cacert "$pki/ca.crt" "$@"; }
as_scraper() { get -H "Authorization: Bearer $token" "$@"; }
as_admin() { get --cert "$pki/admin.crt" --key "$pki/admin.key" "$@"; }

say "the node's port, and nodes/proxy"
expect "kubelet_running_pods 1" as_scraper "$node/metrics"
expect 'container_cpu_usage_seconds_total{container="c",namespace="default",pod="collector"}' as_scraper "$node/metrics/resource"
series=$(as_scraper "$node/metrics/cadvisor")
expect 'pod="collector"} 67108864' grep ^container_spec_memory_limit_bytes <<<"$series"
expect 'pod="collector",interface="eth0"}' grep ^container_network_receive_bytes_total <<<"$series"
for url in "$node" "$proxy"; do
  expect ok as_admin "$url/healthz"
  as_admin "$url/pods" | expect "$uid" jq '.items[0].metadata.uid'
  as_admin "$url/stats/summary" | expect true jq '.pods[0].containers[0] | .memory.workingSetBytes > 0 and .logs.usedBytes > 0'
  refuse 404 as_admin "$url/exec"
  refuse 405 as_admin -d text "$url/pods"
done

say "probes and full volumes, also after a restart of the kubelet"
probes() { as_scraper "$node/metrics/probes" | awk -v result="$1" '$0 ~ "\"collector\".*\"Readiness\",result=\"" result { print ($2 > 0 ? "some" : "none") }'; }
volume() { as_scraper "$node/metrics" | sed -n "s/^kubelet_volume_stats_\(.*\){namespace=\"default\",persistentvolumeclaim=\"$1\"} /\1=/p" | xargs; }
eventually 20 some probes failed
equal none probes successful
equal "available_bytes=1048576 capacity_bytes=1048576 inodes=100 inodes_free=99 inodes_used=1 used_bytes=0" volume small
expect "capacity_bytes=$(stat -f -c '%b %S' "$KUBUS_STATE" | awk '{ printf "%.0f", $1 * $2 }') " volume own
head -c 1048576 /dev/zero >/var/lib/small/file
eventually 20 some probes successful
kill_component kubelet
eventually 20 "available_bytes=0 capacity_bytes=1048576 inodes=100 inodes_free=98 inodes_used=2 used_bytes=1048576" volume small

say "clients without permission"
refuse 401 get "$node/metrics"
refuse 401 get -H "Authorization: Bearer ${token}x" "$node/metrics"
refuse "subresource(s)=[stats]" as_scraper "$node/stats/summary"
refuse "subresource(s)=[pods proxy]" as_scraper "$node/pods"
refuse 404 as_scraper --path-as-is "$node/metrics/../pods"
refuse 403 as_scraper "$proxy/metrics"

say "logs and the kubelet's directory, from a Pod"
expect "first words" kubus exec collector -- cat "/var/log/pods/default_collector_$uid/c/0.log"
expect "first words" kubus exec collector -- cat "/var/log/containers/collector_default_c-${id#*//}.log"
kubus exec collector -- ls -d "/kubelet/pods/$uid" /kubelet/{plugins,plugins_registry,device-plugins/kubelet.sock} >/dev/null

say "down gives the paths up, and keeps the logs"
kubus down >/dev/null
diff /dev/null <(find /var/log /var/lib -name pods -o -name containers -o -name kubelet)
start_node
eventually 30 "first words" cat "/var/log/pods/default_collector_$uid/c/0.log"
kubus delete pod collector >/dev/null
eventually_gone 30 compgen -G "/var/log/*/*collector*"
say "ok"
