#!/usr/bin/env bash
# A confined namespace runs out of memory in a small cgroup, and fills a small file system. Its neighbour keeps running.
[[ $EUID == 0 && -e /dev/loop-control ]] || exit 77
source "$(dirname "$0")/lib.sh"
disk=$KUBUS_STATE/kubelet
cgroup=/sys/fs/cgroup/kubus-test-$$
[[ ! -d /sys/fs/cgroup/memory ]] || cgroup=/sys/fs/cgroup/memory/kubus-test-$$
finish() {
  local rc=$?
  ((rc != 0)) || rests || rc=1
  kubus down --force >/dev/null 2>&1 || true
  rmdir "$cgroup" 2>/dev/null || true
  umount --lazy "$disk" || true
  return "$rc"
}
trap 'finish && cleanup || cleanup' EXIT
# deploy NAMESPACE NAME COMMAND [MORE OF THE CONTAINER] [MORE OF THE POD]
deploy() {
  kubus apply -f - >/dev/null <<<"{apiVersion: apps/v1, kind: Deployment, metadata: {name: $2, namespace: $1}, spec: {selector: {matchLabels: {app: $2}},
    template: {metadata: {labels: {app: $2}}, spec: {${5:-} terminationGracePeriodSeconds: 0, containers: [{${4:-} name: c, image: 'kubus.local/web:1', command: [sh, -c, '$3']}]}}}}"
}
# pods NAMESPACE NAME FILTER
pods() { kubus get pods -n "$1" -l "app=$2" -o json | jq -r ".items[] | $3"; }
# process_of NAMESPACE NAME: the first process of its container.
process_of() {
  local id
  id=$(pods "$1" "$2" '.status.containerStatuses[0].containerID')
  { grep -lsF "${id##*/}" /proc/[0-9]*/cgroup || true; } | sed 's/cgroup$/status/' | { xargs grep -lsP '^NSpid:.*\t1$' || true; } | cut -d/ -f3
}

truncate -s 512M "$work/disk"
mkfs.ext4 -q -m 0 "$work/disk"
mount --mkdir -o loop "$work/disk" "$disk"
start_node --ingress off
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: blog, labels: {kubus.io/confined: "true"}}}'
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: blog},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Ti}}}}'
deploy default site 'exec sleep 1000'
deploy blog hog 'until [ -e /go ]; do sleep 1; done; for i in 1 2 3; do busybox head -c 100m /dev/zero | busybox tail & done; wait $!; echo ended $? >/go; exec sleep 1000' \
  'resources: {limits: {cpu: 500m, memory: 128Mi}},'
deploy blog writer 'exec sleep 1000' 'volumeMounts: [{name: data, mountPath: /data}],' 'volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],'
for one in "default site" "blog hog" "blog writer"; do eventually 60 Running pods "${one% *}" "${one#* }" .status.phase; done

say "a confined container has a part of the machine's processes, and no raw sockets"
# process_limit PID
process_limit() {
  local path
  path=$(grep -m 1 :pids: "/proc/$1/cgroup" || grep ^0:: "/proc/$1/cgroup")
  cat "/sys/fs/cgroup/pids${path##*:}/pids.max" 2>/dev/null || cat "/sys/fs/cgroup${path##*:}/pids.max"
}
limit=$(($(sort -n /proc/sys/kernel/{pid_max,threads-max} | head -n 1) / 5))
equal $limit process_limit "$(process_of blog hog)"
lacks $limit process_limit "$(process_of default site)"
refuse "permission denied" kubus exec -n blog deployment/hog -- busybox ping -c 1 127.0.0.1
kubus exec deployment/site -- busybox ping -c 1 127.0.0.1 >/dev/null

say "the kernel kills a process of the confined namespace, although its Pod is Guaranteed"
site=$(process_of default site) hog=$(process_of blog hog)
equal Guaranteed pods blog hog .status.qosClass
mkdir "$cgroup"
if [[ -e $cgroup/memory.max ]]; then
  echo 32M >"$cgroup/memory.max"
  [[ ! -e $cgroup/memory.swap.max ]] || echo 0 >"$cgroup/memory.swap.max"
else
  echo 32M >"$cgroup/memory.limit_in_bytes"
  echo 0 >"$cgroup/memory.swappiness"
fi
for pid in "$site" "$hog"; do echo "$pid" >"$cgroup/cgroup.procs"; done
touch "/proc/$hog/root/go"
eventually 30 "ended 137" cat "/proc/$hog/root/go"
equal "$site" process_of default site

say "the writer of a claim stops before the node is under pressure"
read -r size free < <(df --output=size,avail "$disk" | tail -n 1)
fallocate -l "$((free - size * 8 / 100))K" "/proc/$(process_of blog writer)/root/data/file"
eventually 60 "pvc/data of this confined namespace is filling a disk" pods blog writer .status.message
eventually 30 "--except resources" pods blog writer '.status.containerStatuses[0].state.waiting.message'
deploy default next 'exec sleep 1000'
eventually 60 Running pods default next .status.phase
equal "$site" process_of default site
kubus delete deployment writer -n blog >/dev/null
kubus delete pvc data -n blog >/dev/null 2>&1
kubus delete pv --all >/dev/null

say "after its eviction, only the confined namespace's new Pods wait"
has_room() { (($(df --output=avail "$disk" | tail -n 1) > size / 2)); }
eventually 60 "" has_room
deploy blog scratch 'busybox dd if=/dev/zero of=/data/file bs=1M; exec sleep 1000' 'volumeMounts: [{name: data, mountPath: /data}],' \
  'volumes: [{name: data, emptyDir: {}}],'
eventually 60 "Its namespace is confined" pods blog scratch .status.message
eventually 60 "has evicted a Pod of this confined namespace" pods blog scratch '.status.containerStatuses[0].state.waiting.message'
equal "" kubus get nodes -o 'jsonpath={.items[*].spec.taints}'
kubus delete deployment scratch -n blog >/dev/null
equal "$site" process_of default site
say ok
