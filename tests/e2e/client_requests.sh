#!/usr/bin/env bash
# The three client libraries receive the figures of a real Ingress and of real calls, within their user's rights. Needs root.
#
# Each program in client_requests/ takes CREDENTIALS and NAMESPACE, and prints a line for each row: the route, the node, the Pod, the last
# error, the counts of 2xx, 4xx and 5xx, and the count of latencies. With a third argument, it prints the calls to Services: the caller,
# the node, the Service, the port, and the counts of accepted connections, rejected calls, errors and answers.
set -euo pipefail
[[ $EUID == 0 ]] || exit 77
for tool in npm node python3 go; do command -v "$tool" >/dev/null || exit 77; done
here=$(cd "$(dirname "$0")" && pwd)
declare -A languages=([python]=py [go]=go [typescript]=ts)
# The installation needs the registries, which the cluster's own network doesn't reach.
if (($# == 0)); then
  installed=$(mktemp -d) pids=()
  trap 'wait; rm -rf "$installed"' EXIT
  for language in "${!languages[@]}"; do
    "$here/client_drivers/$language/install" "$installed/$language" "$here/client_requests/print_figures.${languages[$language]}" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
  "$here/isolated" "$0" "$installed"
  exit
fi
installed=$1
source "$here/lib.sh"

kubus up --node server --ingress on >/dev/null
kubus image import "$bin/../images/web.tar" >/dev/null
# ingress NAMESPACE NAME
ingress() {
  kubus apply -n "$1" -f - >/dev/null <<YAML
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: $2}, spec: {rules: [{host: $2.example,
  http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 8080}}}}]}}]}}
YAML
}
kubus apply -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: Namespace, metadata: {name: other}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web, labels: {app: web}}, spec: {terminationGracePeriodSeconds: 0, containers: [
  {name: c, image: "kubus.local/web:1", command: [/bin/sh, -c, "echo hello >/www/index.html; exec httpd -f -p 8080 -h /www"]}]}}
YAML
ingress other empty
ingress default shop.v2
ingress default probe
kubus user create one --may requests:default --out "$work/one.json" >/dev/null
kubus user create all --may 'requests:*' --out "$work/all.json" >/dev/null

say "a missing right is an error"
for language in "${!languages[@]}"; do
  driver=$installed/$language/driver
  refuse "Forbidden: the user lacks the right requests:other" timeout 30 "$driver" "$work/one.json" other
  refuse "Forbidden: the user lacks the right requests:*" timeout 30 "$driver" "$work/one.json" ""
  "$driver" "$work/one.json" default >"$work/$language.one" 2>&1 &
  "$driver" "$work/all.json" "" >"$work/$language.all" 2>&1 &
done

say "each request is counted once"
# ask NAME PATH
ask() { curl -s --noproxy '*' --max-time 5 -o /dev/null -w '%{http_code}' -H "Host: $1.example" "http://192.0.2.10$2"; }
probed() { ask probe / && cat "$1"; }
eventually 60 200 ask probe /
for output in "$work"/*.{one,all}; do eventually 30 default/ingresses/probe probed "$output"; done
for _ in 1 2 3; do equal 503 ask empty /; done
for _ in 1 2 3 4 5; do equal 200 ask shop.v2 /; done
for _ in 1 2; do equal 404 ask shop.v2 /absent; done
totals() {
  awk '{ row = $1 " " $2 " " $3 " " $4; good[row] += $5; refused[row] += $6; failed[row] += $7; timed[row] += $8 }
    END { for (row in good) print row ":", good[row], refused[row], failed[row], timed[row] "." }' "$1"
}
for output in "$work"/*.{one,all}; do eventually 20 "default/ingresses/shop.v2 server web 0: 5 2 0 7." totals "$output"; done
for output in "$work"/*.all; do eventually 20 "other/ingresses/empty server - 503: 0 0 3 3." totals "$output"; done
lacks other/ cat "$work"/*.one

say "calls need a right of their own, and each is counted once"
kubus user create caller --may calls:default --out "$work/caller.json" >/dev/null
for language in "${!languages[@]}"; do
  driver=$installed/$language/driver
  refuse "Forbidden: the user lacks the right calls:default" timeout 30 "$driver" "$work/one.json" default calls
  refuse "Forbidden: the user lacks the right calls:*" timeout 30 "$driver" "$work/caller.json" "" calls
  "$driver" "$work/caller.json" default calls >"$work/$language.calls" 2>&1 &
done
for pod in client probe; do
  kubus apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: Pod, metadata: {name: $pod}, spec: {terminationGracePeriodSeconds: 0, containers: [
  {name: c, image: "kubus.local/web:1", command: [sleep, "1000"]}]}}
YAML
  kubus wait "pod/$pod" --for condition=Ready --timeout 60s >/dev/null
done
# call_web POD PATH
call_web() { kubus exec "$1" -- sh -c "wget -qO- http://web:8080$2"; }
called() { call_web probe / && cat "$1"; }
for output in "$work"/*.calls; do eventually 30 default/pod/probe called "$output"; done
for _ in 1 2 3; do equal hello call_web client /; done
refuse 404 call_web client /absent
for output in "$work"/*.calls; do eventually 20 "default/pod/client server web 8080: 4 1 0 4." totals "$output"; done

say "a right that is removed ends the loop"
kubus patch user one --type merge -p '{"spec": {"may": ["requests:other"]}}' >/dev/null
for output in "$work"/*.one; do eventually 30 "Forbidden: the user lacks the right requests:default" cat "$output"; done
kubus down --force >/dev/null
say ok
