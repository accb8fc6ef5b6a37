#!/usr/bin/env bash
# Calls between two machines over IPv4 and IPv6, and the throttling and free space that a node keeps. Needs root.
[[ $EUID == 0 && -e /proc/net/if_inet6 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

a() { on a kubus "$@"; }
make_lan a b
a up --address 10.77.0.1 --schedulable --pod-cidr 10.244.0.0/16,fd44::/56 --service-cidr 10.96.0.0/16,fd96::/112 >/dev/null
read -ra join < <(a token create)
on b "${join[@]}" >/dev/null
a image import "$bin/../images/web.tar" >/dev/null
for node in a b; do
  a apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: Service, metadata: {name: $node}, spec: {selector: {app: $node}, ipFamilyPolicy: RequireDualStack, ports: [{port: 80, targetPort: 8080}]}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $node}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: $node, labels: {app: $node}}, spec: {nodeSelector: {kubernetes.io/hostname: $node}, terminationGracePeriodSeconds: 0,
  volumes: [{name: data, persistentVolumeClaim: {claimName: $node}}, {name: disk, emptyDir: {sizeLimit: 2Mi}}, {name: memory, emptyDir: {medium: Memory, sizeLimit: 1Mi}}],
  containers: [{name: c, image: "kubus.local/web:1", command: [/bin/sh, -c, "echo hello >/www/index.html; exec httpd -f -p 8080 -h /www"]},
    {name: busy, image: "kubus.local/web:1", command: [/bin/sh, -c, "busybox cat /dev/zero >/memory/full; while :; do :; done"], resources: {limits: {cpu: 30m}},
      volumeMounts: [{name: data, mountPath: /data}, {name: disk, mountPath: /disk}, {name: memory, mountPath: /memory}]}]}}
YAML
done
for pod in a b; do eventually 90 2/2 a get pod $pod; done

say "all addresses of a Service and its Pods have its name on the other machine"
# ask POD ADDRESS PORT
ask() {
  local host=$2
  [[ $host != *:* ]] || host="[$host]"
  a exec "$1" -c c -- busybox wget -qO- "http://$host:$3"
}
answers() {
  a top calls -o json | python3 -c 'import json, sys
for i in json.load(sys.stdin)["items"]:
    print(i["caller"], i["destination"]["text"], "%d." % i["counts"]["answers"])'
}
for pair in a:b b:a; do
  from=${pair%:*} to=${pair#*:}
  for address in $(a get service "$to" -o 'jsonpath={.spec.clusterIPs[*]}'); do eventually 20 hello ask "$from" "$address" 80; done
  for address in $(a get pod "$to" -o 'jsonpath={.status.podIPs[*].ip}'); do equal hello ask "$from" "$address" 8080; done
  for port in 80 8080; do eventually 30 "pod/$from $to:$port 2." answers; done
done

say "a node keeps throttling and free space"
pressures() { grep -hv "cpu busy 0" "$work"/b/kubelet/kept/*/pressure.*; }
for line in "cpu busy" "volume memory 0 1048576" "volume data" "volume disk"; do eventually 150 "$line" pressures; done

say "the answer names a node that is missing"
on b kubus down --force >/dev/null
refuse "node b: " a top calls
say ok
