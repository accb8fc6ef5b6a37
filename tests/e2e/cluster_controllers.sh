#!/usr/bin/env bash
# Controllers in a cluster without nodes: EndpointSlices, cascading deletion, Namespaces, disruption budgets, also with killed processes.
# Uses kubectl if there is one (KUBECTL), else kubus.
source "$(dirname "$0")/lib.sh"

kubus up --no-node --api-port 0 --bus-port 0 --node-grace-seconds 600 >/dev/null
export KUBECONFIG=$KUBUS_STATE/kubeconfig
kubectl=${KUBECTL:-$(command -v kubectl || true)}
k() { if [[ -n $kubectl ]]; then "$kubectl" --cache-dir "$work/cache" "$@"; else kubus "$@"; fi; }

# until_says TEXT COMMAND…: waits up to ten seconds until the command prints the text; "": until it prints nothing.
until_says() {
  local text=$1 out=
  shift
  for _ in $(seq 100); do
    out=$("$@" 2>&1) || true
    if [[ -z $text && -z $out ]] || [[ -n $text && $out == *"$text"* ]]; then return; fi
    pause 0.1
  done
  say "FAILED: $* does not come to say \"$text\" but: $out"
  exit 1
}
names() { kubus get "$@" -o name 2>/dev/null | grep -v 'kube-root-ca.crt\|serviceaccount/default$' || true; }

pod() { printf 'apiVersion: v1\nkind: Pod\nmetadata:\n  name: %s\n  labels: {app: %s}\nspec:\n  containers:\n  - {name: c, image: i}\n---\n' "$1" "$2"; }
service() { printf 'apiVersion: v1\nkind: Service\nmetadata:\n  name: %s\nspec:\n  selector: {app: %s}\n  ports:\n  - {name: http, port: 80, targetPort: 8080}\n---\n' "$1" "$2"; }
deployment() {
  printf 'apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: %s\nspec:\n  replicas: %s\n  selector:\n    matchLabels: {app: %s}\n  template:\n    metadata:\n      labels: {app: %s}\n    spec:\n      containers:\n      - {name: c, image: i}\n---\n' "$1" "$2" "$1" "$1"
}
# Reports a status as a kubelet does.
api() { # METHOD PATH [BODY]
  curl -fsS --cacert "$work/ca" --cert "$work/cert" --key "$work/key" -X "$1" ${3:+-H 'Content-Type: application/merge-patch+json' -d "$3"} "$server$2"
}
field() { sed -n "s/^ *$1: *//p" "$KUBECONFIG" | head -n 1; }
server=$(field server)
field certificate-authority-data | base64 -d >"$work/ca"
field client-certificate-data | base64 -d >"$work/cert"
field client-key-data | base64 -d >"$work/key"
running() { # POD ADDRESS READY
  api PATCH "/api/v1/namespaces/default/pods/$1/status" \
    "{\"status\":{\"phase\":\"Running\",\"podIP\":\"$2\",\"podIPs\":[{\"ip\":\"$2\"}],\"conditions\":[{\"type\":\"Ready\",\"status\":\"$3\"}]}}" >/dev/null
}
# Prints a Service's addresses, sorted, and whether each is ready.
endpoints() {
  kubus get endpointslices -l "kubernetes.io/service-name=$1" -o json | tr -d ' \n' |
    grep -o '"addresses":\["[0-9.]*"\],"conditions":{"ready":[a-z]*' | sed 's/.*\["\(.*\)"\].*:\([a-z]*\)$/\1=\2/' | sort | paste -sd' '
}

say "EndpointSlices follow Pods"
k apply -f - < <(service web web; service both web; pod w1 web; pod w2 web; pod other other) >/dev/null
running w1 10.0.0.1 True
running w2 10.0.0.2 False
running other 10.0.0.3 True
until_says "10.0.0.1=true 10.0.0.2=false" endpoints web
until_says "10.0.0.1=true 10.0.0.2=false" endpoints both
running w2 10.0.0.2 True
until_says "10.0.0.1=true 10.0.0.2=true" endpoints web
kill_component controllers
k delete pod w1 >/dev/null
running other 10.0.0.3 False
until_says "<10.0.0.2=true>" eval 'say "<$(endpoints web)>"'
[[ $(endpoints web) == "10.0.0.2=true" ]] || { say "FAILED: web has $(endpoints web)"; exit 1; }
[[ $(kubus get endpointslices -l kubernetes.io/service-name=web -o name | wc -l) == 1 ]] || { say "FAILED: web has several slices"; exit 1; }
k delete service web >/dev/null
until_says "" names endpointslices -l kubernetes.io/service-name=web
until_says "<10.0.0.2=true>" eval 'say "<$(endpoints both)>"'
k delete service both >/dev/null
k delete pod w2 other >/dev/null

say "cascading deletion"
many() { names pods -l "app=$1" | wc -l; }
k apply -f - < <(deployment a 3; deployment b 3; deployment c 3) >/dev/null
for d in a b c; do until_says 3 many $d; done
k delete deploy/a >/dev/null
until_says "" names pods,replicasets -l app=a
k delete deploy/b --cascade=foreground >/dev/null
until_says "" names deployments,pods,replicasets -l app=b
k delete deploy/c --cascade=orphan >/dev/null
until_says "" names deployments
until_says replicaset names replicasets -l app=c
until_says 3 many c
kill_component controllers
[[ $(many c) == 3 ]] || { say "FAILED: orphans were collected"; exit 1; }
k delete rs -l app=c >/dev/null
until_says "" names pods,replicasets

say "Namespaces"
namespace() { printf 'apiVersion: v1\nkind: Namespace\nmetadata:\n  name: %s\n' "$1"; }
kubus apply -f - < <(namespace n) >/dev/null
k apply -n n -f - < <(deployment a 3; service web a; pod p p) >/dev/null
kubus apply -n n -f - <<<$'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: held\n  finalizers: [example.com/hold]' >/dev/null
until_says 4 eval 'names pods -n n | wc -l'
k delete ns n --wait=false >/dev/null
kill_component controllers
until_says "" names pods,deployments,replicasets,services,endpointslices,serviceaccounts -n n
until_says "SomeFinalizersRemain" kubus get ns n -o yaml
refuse "is being deleted" kubus apply -n n -f - < <(pod late late)
api PATCH /api/v1/namespaces/n/configmaps/held '{"metadata":{"finalizers":null}}' >/dev/null
until_says "not found" kubus get ns n
until_says "" names configmaps,secrets,pods -n n
kubus delete serviceaccount default >/dev/null
until_says "serviceaccount/default" kubus get serviceaccounts -o name
say "a rollout is undone right after a change, while controllers write the Deployment"
annotate_template() { kubus patch deployment/undone -p "{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"n\":\"$1\"}}}}}" >/dev/null; }
k apply -f - < <(deployment undone 2) >/dev/null
until_says "1         " kubus rollout history deployment/undone
annotate_template 0
until_says "2         " kubus rollout history deployment/undone
for n in $(seq 20); do
  annotate_template "$n"
  expect "revision" kubus rollout undo deployment/undone
done

say "why names the object and the policy behind a deletion"
k apply -f - >/dev/null <<END
{apiVersion: v1, kind: Namespace, metadata: {name: held}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: lock, namespace: held, finalizers: [example.com/lock]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: frozen}, spec: {validations: [{expression: "false"}],
 matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [configmaps], resourceNames: [lock], operations: [UPDATE]}]}}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: frozen}, spec: {policyName: frozen, validationActions: [Deny]}}
END
k delete namespace held --wait=false >/dev/null
until_says "'frozen'" kubus why namespace/held
k delete validatingadmissionpolicybinding frozen >/dev/null
expect configmap/lock kubus why namespace/held
expect patched k patch configmap lock -n held -p '{"metadata":{"finalizers":null}}'

say "a drain waits for a disruption budget"
node() {
  printf 'apiVersion: v1\nkind: Node\nmetadata: {name: %s}\nstatus:\n  conditions: [{type: Ready, status: "True", reason: Told}]\n' "$1"
  printf '  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}\n'
}
pods_on() { # NODE
  kubus get pods -l app=shop -o json | python3 -c "import json, sys
print(*(p['metadata']['name'] for p in json.load(sys.stdin)['items'] if p['spec'].get('nodeName') == '$1'))"
}
count_on() { pods_on "$1" | wc -w; }
kubus create -f - < <(node n1) >/dev/null
k apply -f - < <(deployment shop 2) >/dev/null
k create poddisruptionbudget shop --selector app=shop --max-unavailable 1 >/dev/null
until_says 2 count_on n1
for p in $(pods_on n1); do running "$p" 10.0.0.1 True; done
until_says "disruptionsAllowed: 1" kubus get poddisruptionbudget shop -o yaml
kubus create -f - < <(node n2) >/dev/null
k drain n1 --grace-period=0 --timeout=60s >"$work/drain" 2>&1 &
drained=$!
until_says "violate the pod's disruption budget" cat "$work/drain"
until_says 1 count_on n2
[[ $(count_on n1) == 1 ]] || { say "FAILED: n1 has $(count_on n1) Pods"; exit 1; }
refuse "budget shop" kubus drain n1 --timeout 1s
running "$(pods_on n2)" 10.0.0.2 True
wait "$drained" || { say "FAILED: the drain ended with $?: $(cat "$work/drain")"; exit 1; }
until_says 2 count_on n2
say "ok"
