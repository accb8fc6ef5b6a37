# shellcheck shell=bash disable=SC2154
# A web server on each machine of a lab whose first machine is "a", behind a Service with the NodePort 30080.
# Each answers with the name of its machine. Source it after lab.sh.

# start_web HOST…: all machines of the cluster.
start_web() {
  on a kubus image import "$bin/../images/web.tar" >/dev/null
  on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      tolerations: [{operator: Exists}]
      containers:
      - name: web
        image: kubus.local/web:1
        command: [/bin/sh, -c, "echo from $NODE >/www/index.html; exec httpd -f -p 8080 -h /www"]
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: NodePort
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080, nodePort: 30080}]
YAML
  eventually 120 "[$*]" in_service a
}
web_slice() { on "$1" kubus get endpointslices -l kubernetes.io/service-name=web -o json | jq '.items[0]'; }
# in_service HOST: the machines with a ready endpoint as seen from there, such as "[a c]".
in_service() { web_slice "$1" | jq -r '[.endpoints[]? | select(.conditions.ready).nodeName] | sort | "[\(join(" "))]"'; }
# answers URL [CURL-OPTION…]: the machines that answer 30 requests of the machine "user", such as "[a c]". Fails if one gets no answer.
answers() {
  on user curl -fsS --fail-early -m 1 -H 'Connection: close' "${@:2}" "$1/index.html?[1-30]" | cut -d ' ' -f 2 | sort -u | xargs | sed 's/.*/[&]/'
}
# pid_on HOST COMPONENT
