#!/usr/bin/env bash
# Guards that an earlier version has started finish after an upgrade, which restarts no Pod. Needs root.
# usage: KUBUS_BIN=… isolated released_guards.sh BIN     where BIN has the programs of 088b5a40 or 5827a5c6
old=${1:?"usage: $0 BIN"}
source "$(dirname "$0")/lib.sh"

# site NAMESPACE COMMAND: its Pod runs the command, and then serves /site.
site() {
  cat <<YAML
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
  spec: {terminationGracePeriodSeconds: 0, volumes: [{name: gate, hostPath: {path: $work/gate}}], containers: [{name: c, image: "kubus.local/web:1",
    volumeMounts: [{name: gate, mountPath: /gate}], readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1},
    command: [sh, -c, "mkdir /site; echo hello >/site/index.html; $2; exec httpd -f -p 8080 -h /site"]}]}}}}
--- {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
--- {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {rules: [{host: $1, http: {paths: [
  {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 8080}}}}]}}]}}
YAML
}
release() { site "$1" "$2" | "$old/kubus" apply -n "$1" -f - "${@:3}" >>"$work/$1.out" 2>&1; }
visit() { curl -sS -m 5 --noproxy '*' -H "Host: $1" http://192.0.2.10/; }
guards() { kubus get guards -n "$1" -o "jsonpath={.items[*].status.$2}"; }
containers() { kubus get pods -n twice -o json | jq -c '[.items[].status.containerStatuses[]? | select(.ready) | .containerID]'; }

mkdir "$work/gate"
"$old/kubus" up --ingress on >/dev/null
"$old/kubus" image import "$bin/../images/web.tar" >/dev/null
for ns in good failing twice; do
  "$old/kubus" apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $ns}}"
  release $ns true
  eventually 90 hello visit $ns
done
while sleep 0.3; do visit failing >/dev/null 2>&1 || true; done &
for _ in {1..30}; do expect hello visit failing; done

say "The earlier version starts the Guards, and one takes over from another"
upgraded="until [ -e /gate/open ]; do sleep 1; done"
release good "$upgraded" --guard 30s &
good=$!
release twice "$upgraded; exit 1" --guard 30s &
eventually 30 Watching guards twice state
release twice "$upgraded; exit 2" --guard 30s &
eventually 30 "has taken over" guards twice message
release failing "$upgraded; rm /site/index.html" --guard 30s &
eventually 30 Watching guards failing state
before=$(containers)

say "They finish after the upgrade"
kubus up --restart >/dev/null
eventually 30 Time guards twice waitsFor
touch "$work/gate/open"
wait $good || { say "FAILED: $(<"$work/good.out")"; exit 1; }
eventually 240 Reverted guards failing state
equal RequestsWorse guards failing rule
eventually 240 "Reverted Reverted" guards twice state
equal "$before" containers
for ns in good failing twice; do eventually 60 hello visit $ns; done

[[ $("$old/kubus" version) == *0.3.0* ]] || exit 0
say "The upgraded cluster sends no test requests unasked"
lacks "test request" kubus apply -n good --guard 5s -f - < <(site good true)
