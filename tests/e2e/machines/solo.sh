# shellcheck shell=bash disable=SC2154
# Applications of one replica in a lab whose control plane is "a". Source it after lab.sh.

# start_workers HOST…: a new cluster with these workers, at 10.77.0.2 and so on.
start_workers() {
  local host join
  make_lan a "$@"
  on a kubus up --address 10.77.0.1 >/dev/null
  read -ra join < <(on a kubus token create)
  for host; do on "$host" "${join[@]}" >/dev/null; done
  on a kubus image import "$bin/../images/web.tar" >/dev/null
}
# start_solo NAME HOST PORT: a Deployment that prefers that machine, and answers with the name of its machine at a node port.
start_solo() {
  on a kubus apply -f - >/dev/null <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      terminationGracePeriodSeconds: 1
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {weight: 100, preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$2]}]}}
      containers:
      - name: web
        image: kubus.local/web:1
        command: [/bin/sh, -c, "echo from \$NODE >/www/index.html; exec httpd -f -p 8080 -h /www"]
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
---
apiVersion: v1
kind: Service
metadata: {name: $1}
spec:
  type: NodePort
  selector: {app: $1}
  ports: [{port: 80, targetPort: 8080, nodePort: $3}]
YAML
  eventually 120 "from $2" ask_solo "$3"
}
# ask_solo PORT
ask_solo() { on a curl -fsS --connect-timeout 0.2 -m 2 "http://10.77.0.1:$1/index.html"; }
# boot_worker HOST: after kill_host. The workers are b, c and d.
boot_worker() {
  make_host "$1"
  connect "$1" eth0 lan "10.77.0.$(tr bcd 234 <<<"$1")/24"
  on "$1" kubus up >/dev/null
}
