#!/usr/bin/env bash
# The calls of real Pods, without an Ingress: the setting, the names of destinations, restarts, and who may read them. Needs root.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

start_node --node n1 --measure-calls off
kubus image import "$bin/../images/web.tar" >/dev/null
# server NAMESPACE NAME
server() {
  kubus apply -n "$1" -f - >/dev/null <<YAML
{apiVersion: v1, kind: Namespace, metadata: {name: $1}}
---
{apiVersion: v1, kind: Service, metadata: {name: $2}, spec: {selector: {app: $2}, ports: [{port: 80, targetPort: 8080}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: $2-direct}, spec: {selector: {app: $2}, clusterIP: None}}
---
{apiVersion: v1, kind: Pod, metadata: {name: $2, labels: {app: $2}}, spec: {terminationGracePeriodSeconds: 0, containers: [
  {name: c, image: "kubus.local/web:1", command: [/bin/sh, -c, "echo hello >/www/index.html; exec httpd -f -p 8080 -h /www"]}]}}
YAML
}
server shop cart
server bank vault
kubus apply -n shop -f - >/dev/null <<'YAML'
{apiVersion: apps/v1, kind: Deployment, metadata: {name: front}, spec: {selector: {matchLabels: {app: front}}, template: {metadata: {labels: {app: front}},
  spec: {terminationGracePeriodSeconds: 0, containers: [{name: c, image: "kubus.local/web:1", command: [/bin/sh, -c, "exec sleep 9999"]}]}}}}
YAML
kubus user create ann --role view -n shop --kubeconfig "$work/ann" >/dev/null
kubus user create vic --role view --kubeconfig "$work/vic" >/dev/null
ask() { kubus exec -n shop deploy/front -- busybox wget -qO- "http://$1"; }
address_of() { kubus get service "$2" -n "$1" -o 'jsonpath={.spec.clusterIP}'; }
# Prints "CALLER DESTINATION ANSWERS/FAILURES." for each pair, as the reader of one namespace sees it.
calls() {
  kubus top calls -n shop -o json --kubeconfig "$work/ann" | python3 -c 'import json, sys
for i in json.load(sys.stdin)["items"]:
    print(i["caller"], i["destination"]["text"], "%d/%d." % (i["counts"]["answers"], i["failures"]))'
}
measure() { kubus patch clustersettings cluster --type merge -p "{\"spec\": {\"measureCalls\": $1}}" >/dev/null; }
# Prints the id of the program on each veth.
programs() { for veth in $(ip -o link show type veth | grep -oP '^\d+: \K[^@]+'); do tc filter show dev "$veth" ingress; done | sed -n 's/.* id \([0-9]*\) .*/\1/p'; }
# filters [ID]: counts the filters, except those with that program.
filters() { say "$(programs | grep -cvx "${1:-}") filters"; }
for host in cart cart-direct:8080 vault.bank; do eventually 30 hello ask $host; done
cart=$(address_of shop cart)

say "the setting applies to Pods that already run"
refuse "--measure-calls on" kubus top calls -n shop
equal "0 filters" filters
measure true
eventually 20 "3 filters" filters
for host in cart cart cart-direct:8080 vault.bank; do equal hello ask $host; done
eventually 10 "deployment/front $(address_of bank vault):80 1/0." calls
expect "deployment/front cart:80 2/0." calls
expect "deployment/front cart-direct:8080 1/0." calls
expect "measured on 1 of 1 nodes" cat <(kubus doctor)

say "each reads only what their rights permit"
lacks vault calls
refuse metrics.k8s.io kubus top calls -n bank --kubeconfig "$work/ann"
metrics() { kubectl --kubeconfig "$work/$1" --cache-dir "$work/cache" get --raw '/metrics?component=kubelet&node=n1'; }
expect 'kubus_call_events_total{destination="cart",event="answers",namespace="shop",workload="deployment/front"} 2' metrics vic
lacks front metrics ann
"$bin/kubus" decode --subscribe 'calls.shop.>' --count 1 >"$work/heard" 2>&1 &

say "the only call of a short Pod counts"
kubus apply -n shop -f - >/dev/null <<YAML
{apiVersion: batch/v1, kind: Job, metadata: {name: once}, spec: {ttlSecondsAfterFinished: 0, template: {spec: {restartPolicy: Never,
  containers: [{name: c, image: "kubus.local/web:1", command: [busybox, wget, -qO-, "http://$cart"]}]}}}}
YAML
eventually 30 "job/once cart:80 1/0." calls
eventually 10 calls.shop.n1 cat "$work/heard"

say "the earlier probes of doctor, to the discard port and the API, are no calls"
equal "" sed -n '/:9 \|:443 /p' <(kubus top calls -A)

say "a restarted kubelet continues, and a deleted Service keeps its name"
before=$(programs | sort -u)
kill_component kubelet
eventually 20 "3 filters" filters "$before"
equal hello ask cart
eventually 15 "deployment/front cart:80 3/0." calls
kubus delete service cart -n shop >/dev/null
refuse refused ask "$cart:81"
eventually 10 "deployment/front cart:81 0/1." calls

say "a purge removes the calls of one workload"
kubus purge deployment/front -n shop --all-past --yes >/dev/null
lacks deployment/front calls
expect job/once calls

say "turning it off removes the filters, and restarts no Pod"
containers() { kubus get pods -A -l app -o 'jsonpath={.items[*].status.containerStatuses[*].containerID}'; }
before=$(containers)
measure false
eventually 10 "0 filters" filters
equal hello ask vault.bank
equal "$before" containers
say ok
