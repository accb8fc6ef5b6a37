#!/usr/bin/env bash
# Without the memory controller, as on a Raspberry Pi, and with Debian's SELinux policy enforcing. They share a guest because boots are slow.
# kernel: cgroup_disable=memory security=selinux enforcing=1
source "$(dirname "$0")/lib.sh"
warning="the cgroup controller memory is missing, so memory limits aren't enforced"
lacks memory cat /sys/fs/cgroup/cgroup.controllers
equal Enforcing getenforce

say "up and doctor warn"
start_shop
expect "$warning" cat "$work/up"
expect "remedy: remove cgroup_disable=memory from the kernel's command line, and reboot" cat "$work/up"
expect "SELinux is enforcing, but Pods get no labels" cat "$work/up"
eventually 60 "warning  system         $warning" kubus doctor

say "volumes, DNS, logs and commands"
kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}"
pod client "echo kept > /data/file; cat /data/file; sleep 1000" "volumeMounts: [{name: data, mountPath: /data}]" \
  "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]"
running client
eventually 20 kept kubus logs client
expect "hello from shop-" fetch client http://shop/

say "systemd restarts the service, and no Pod"
before=$(value pod/client '.status.containerStatuses[0].containerID')
systemctl restart kubus
eventually 60 "hello from shop-" fetch client http://shop/
equal "$before" value pod/client '.status.containerStatuses[0].containerID'

say "Pods with limits run, and their CPU is limited"
limits="resources: {requests: {cpu: 10m, memory: 8Mi}, limits: {cpu: 200m, memory: 16Mi}}"
pod large "busybox dd if=/dev/zero bs=32M count=1 | sleep 1000" "$limits"
pod whole "sleep 1000" "" "$limits"
running large whole
equal "20000 100000" inside large "cat /sys/fs/cgroup/cpu.max"

say "usage is that of the processes"
figures() { kubus top pods | awk '$1 == "large" { print ($3 + 0 >= 32 && $3 + 0 <= 40 ? "plausible" : $0) }'; }
eventually 40 plausible figures
summary() {
  get --cacert "$KUBUS_STATE/pki/ca.crt" --cert "$KUBUS_STATE/pki/admin.crt" --key "$KUBUS_STATE/pki/admin.key" https://192.0.2.10:10250/stats/summary |
    jq '.pods[] | select(.podRef.name == "large") | .containers[0].memory.workingSetBytes / 1048576 | . >= 32 and . <= 40'
}
eventually 40 true summary

say "under pressure, the Pod that is furthest above its request is evicted first"
kubus up --restart --kubelet-arg "eviction-hard=memory.available<99%" >/dev/null
evicted() { kubus get events -o json | jq -r '[.items[] | select(.reason == "Evicted")] | sort_by(.metadata.resourceVersion | tonumber) | .[0].involvedObject.name'; }
eventually 60 large evicted
kubus down --force >/dev/null
say ok
