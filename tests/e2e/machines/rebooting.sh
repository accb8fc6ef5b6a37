# shellcheck shell=bash disable=SC2154
# The members a, b and c with an address for visitors, and an application of one replica. Source it after lab.sh and plane.sh.
front=10.77.0.101

start_site() {
  local host join
  make_lan a b c user
  on a kubus up --address 10.77.0.1 --schedulable --ingress-address $front >/dev/null
  read -ra join < <(on a kubus token create --control-plane --api-address "$api")
  for host in b c; do on $host "${join[@]}" >/dev/null; done
  on a kubus image import "$bin/../images/web.tar" >/dev/null
  # It takes a second to start, has no preStop hook, and ends at once on SIGTERM.
  on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: site}
spec:
  selector: {matchLabels: {app: site}}
  template:
    metadata: {labels: {app: site}}
    spec:
      containers:
      - name: web
        image: kubus.local/web:1
        command: [/bin/sh, -c, "trap exit TERM; echo hello >/www/index.html; sleep 1; httpd -f -p 8080 -h /www & wait"]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, timeoutSeconds: 5}
---
apiVersion: v1
kind: Service
metadata: {name: site}
spec: {selector: {app: site}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: site}
spec:
  rules: [{host: site.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: site, port: {number: 80}}}}]}}]
YAML
  for host in 10.77.0.{1,2,3} $front; do eventually 120 hello visit "$host"; done
}
# visit ADDRESS
visit() { on user curl -fsS -m 3 -H 'Host: site.test' "http://$1/index.html"; }
# places HOST APPLICATION: the nodes of all its Pods, as seen from there.
places() { on "$1" kubus get pods -l "app=$2" -o 'jsonpath={.items[*].spec.nodeName}'; }
shut_down() {
  on "$1" kubus down >"$work/$1.down" 2>&1
  power_off "$1"
}
# boot HOST: returns when it is a full member again, and serves the site.
boot() {
  power_on "$1"
  on "$1" kubus up >/dev/null
  eventually 60 2 followers "$1"
  eventually 60 hello visit "10.77.0.$(tr abc 123 <<<"$1")"
}
# reboot_in_turn [COMMAND]: reboots each member once, if possible the one with the site's Pod. The command gets the member's name while that is off.
reboot_in_turn() {
  local left=abc host
  while [[ -n $left ]]; do
    host=$(places a site)
    [[ $left == *"$host"* ]] || host=${left:0:1}
    left=${left/$host/}
    step "$host shuts down"
    shut_down "$host"
    step "$host is off"
    "${1:-true}" "$host"
    boot "$host"
  done
}
