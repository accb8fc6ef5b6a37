#!/usr/bin/env bash
# A device plugin that runs as a Pod: capacity, what containers receive, health, and restarts of kubelet and plugin.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

# widgets NAME COUNT: creates a Pod.
widgets() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    command: [sh, -c, 'echo "widgets \$WIDGETS."; until [ -e /end ]; do sleep 0.1; done']
    resources: {limits: {example.com/widget: $2}}
YAML
}
start_plugin() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: plugin}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    command: [busybox, chroot, /host, /usr/bin/python3, $work/device_plugin.py, $work/sockets, $work/widgets]
    volumeMounts: [{name: host, mountPath: /host}, {name: sockets, mountPath: /host$work/sockets}]
  volumes: [{name: host, hostPath: {path: /}}, {name: sockets, hostPath: {path: $KUBUS_STATE/kubelet/device-plugins}}]
YAML
}
room() { kubus get nodes -o json | jq -r '.items[0].status | "\(.allocatable["example.com/widget"]) of \(.capacity["example.com/widget"])"'; }
registrations() { kubus logs plugin | grep -c registered; }

cp "$(dirname "$0")/device_plugin.py" "$work"
mkdir "$work/widgets" "$work/sockets"
for name in a b c; do echo Healthy >"$work/widgets/$name"; done
echo Unhealthy >"$work/widgets/d"
start_node
kubus image import "$bin/../images/web.tar" >/dev/null
start_plugin
eventually 30 "3 of 4" room

say "a container gets the preferred devices, with their variables and mounts"
widgets first 2
eventually 30 "widgets b,c." kubus logs first
expect "prepared b,c" kubus logs plugin
expect "00 00" kubus exec first -- busybox od -An -N2 -tx1 /dev/widget-b
refuse "No such file" kubus exec first -- ls /dev/widget-a
refuse "Read-only file system" kubus exec first -- busybox touch /widgets/a

say "a Pod waits until enough devices are healthy, and allocations outlive the kubelet"
widgets second 2
eventually 10 "Insufficient example.com/widget" field second status.conditions
kill_component kubelet
eventually 30 2 registrations
echo Healthy >"$work/widgets/d"
eventually 30 "widgets a,d." kubus logs second
expect 0 field first status.containerStatuses.0.restartCount

say "a container keeps its devices when it restarts"
kubus delete pod second >/dev/null
kubus exec first -- busybox touch /end || true # the container may end before the command
eventually 30 1 field first status.containerStatuses.0.restartCount
eventually 30 "widgets b,c." kubus logs first

say "without its plugin a resource isn't offered, and containers keep running"
kubus delete pod plugin >/dev/null
eventually 30 "0 of 4" room
expect "00 00" kubus exec first -- busybox od -An -N2 -tx1 /dev/widget-c
widgets third 2
eventually_gone 10 kubus get pod plugin
start_plugin
eventually 30 "widgets a,d." kubus logs third
say "ok ($SECONDS s)"
