# shellcheck shell=bash disable=SC2154
# A chat at the switch of the life test's lab, and applications that cause its messages. Source it first: it enters the lab.
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
export KUBUS_BIN=${KUBUS_BIN:-$root/build/release/bin}
[[ -n ${LAB:-} ]] || exec "$root/tests/e2e/life/in-lab" "$0" "$@"
source "$root/tests/e2e/lib.sh"
trap 'rc=$?; ((rc == 0)) || print_messages; rm -rf "$work"; exit $rc' EXIT
touch "$work/chat"
python3 "$root/tests/e2e/http_sink.py" 9000 "$work/chat" --address 10.77.0.254 &

subscribe() {
  on m1 kubus subscribe problems -A --slack http://10.77.0.254:9000/ --test >/dev/null
  : >"$work/chat"
}
print_messages() { jq -r '"message \(input_line_number): \(.text)"' "$work/chat" >&2; }
# count_messages FIGURE: one request is one message, whatever its number of lines. Silence is a failure.
count_messages() {
  expect 🔴 cat "$work/chat"
  print_messages
  jq -cs --arg name "$1" '{($name): length}' "$work/chat"
}
# application NAME [FIELDS OF THE POD'S SPEC,] [FIELDS OF THE CONTAINER,]: its readiness probe needs the file /www/ready.
application() {
  cat <<YAML
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: $1}, spec: {selector: {matchLabels: {app: $1}}, template: {metadata: {labels: {app: $1}},
  spec: {${2:-} terminationGracePeriodSeconds: 0, containers: [{${3:-} name: c, image: "kubus.local/web:1",
    command: [sh, -c, "echo hello >/www/index.html; echo >/www/ready; exec httpd -f -p 8080 -h /www"],
    readinessProbe: {httpGet: {path: /ready, port: 8080}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 1}}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {selector: {app: $1}, ports: [{port: 8080}]}}
YAML
}
# publish NAME: gives the application an Ingress, and a visitor who comes twice a second.
publish() {
  on m1 kubus apply -f - >/dev/null <<YAML
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: $1}, spec: {rules: [{host: $1.test, http: {paths: [
  {path: /, pathType: Prefix, backend: {service: {name: $1, port: {number: 8080}}}}]}}]}}
YAML
  eventually 120 hello curl -sf -m 3 -H "Host: $1.test" http://10.77.0.1/
  curl -s -m 3 --rate 2/s -H "Host: $1.test" 'http://10.77.0.1/?[1-100000]' >/dev/null &
}
ready() { on m1 kubus get deployments -o json | jq -r '"[\([.items[].status.readyReplicas // 0] | add) ready]"'; }
problems() { on m1 sh -c 'kubus get problems -A -o name && kubus get clusterproblems -o name'; }
# calm_for SECONDS: waits until no Problem has been open for that long.
calm_for() {
  local since=$SECONDS deadline=$((SECONDS + 1200)) open
  while ((SECONDS < since + $1)); do
    open=$(problems 2>/dev/null)
    [[ -z $open ]] || since=$SECONDS
    ((SECONDS < deadline)) || { say "FAILED: still open: $open"; exit 1; }
    pause 1
  done
}
