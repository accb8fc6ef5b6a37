#!/usr/bin/env bash
# A Pod with hostUsers: false runs in a user namespace if the containerd and runc on PATH can do that, and is refused otherwise.
# usage: user_namespace.sh [--must-run]
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
in_pod() { kubus exec "$1" -- sh -c "$2"; }
# Prints the node's ID for the Pod's root.
root_of() { in_pod "$1" 'read -r inside outside size </proc/self/uid_map; [ "$inside $size" = "0 65536" ] && echo $outside'; }
# pod NAME
pod() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  hostUsers: false
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: kubus.local/web:1
    command: [sh, -c, "echo $1 >>/www/index.html; httpd -p 80 -h /www; until rm /scratch/end; do sleep 0.2; done 2>/dev/null"]
    volumeMounts: [{name: www, mountPath: /www}, {name: scratch, mountPath: /scratch}, {name: secret, mountPath: /secret}]
  volumes:
  - {name: www, persistentVolumeClaim: {claimName: www}}
  - {name: scratch, emptyDir: {}}
  - {name: secret, secret: {secretName: key, defaultMode: 0400}}
YAML
}

start_node --ingress off
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: Secret, metadata: {name: key}, stringData: {key: only for root}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: www}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
YAML
pod one
kubus wait node --all --for condition=Ready --timeout 60s >/dev/null
able=$(kubus get nodes -o json | jq '[.items[0].status.runtimeHandlers[]? | select(.name == "") | .features.userNamespaces] == [true]')
if [[ $able == false && ${1:-} != --must-run ]]; then
  eventually 60 "hostUsers: false needs user namespaces" field one status.containerStatuses.0.state.waiting.message
  equal "" field one status.podIP
  say "ok: refused"
  exit
fi

say "root in the Pod is another user on the node, with its files, its Secret and its network"
eventually 60 Running kubus get pod one
root=$(root_of one)
((root >= 1879048192)) || { say "FAILED: root is $root"; exit 1; }
eventually 20 httpd pgrep -l -U "$root" -G "$root"
equal "0 only for root" in_pod one 'echo $(busybox id -u) $(cat /secret/key)'
eventually 20 one curl -sS -m 3 "http://$(field one status.podIP)/"
equal 0:0 stat -c %u:%g "$KUBUS_STATE"/kubelet/volumes/*/index.html

say "a second Pod has other IDs, and shares the claim"
pod two
eventually 60 Running kubus get pod two
other=$(root_of two)
[[ $other != "$root" ]] || { say "FAILED: both have $root"; exit 1; }
eventually 20 two in_pod two "busybox wget -qO - http://$(field one status.podIP)/"

say "an ID outside the namespace is refused with its field"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: high}
spec: {hostUsers: false, securityContext: {fsGroup: 65536}, containers: [{name: main, image: "kubus.local/web:1"}]}
YAML
eventually 60 "fsGroup or a supplemental group is 65536" field high status.containerStatuses.0.state.waiting.message
kubus delete pod high >/dev/null

say "a Pod keeps its IDs when the kubelet, its container and the cluster restart"
kill_component kubelet
eventually 30 "" in_pod one 'touch /scratch/end'
eventually 60 1 field one status.containerStatuses.0.restartCount
eventually 60 "$root" root_of one
kubus down >/dev/null
kubus up >/dev/null
eventually 90 "$root" root_of one

say "deleted Pods release their IDs"
kubus delete pod one two >/dev/null
for id in "$root" "$other"; do eventually_gone 30 test -L "/run/kubus-user-ids/$id"; done
state=$(readlink "$KUBUS_STATE/containerd/state")
kubus down >/dev/null
eventually_gone 10 test -e "$state"
say "ok"
