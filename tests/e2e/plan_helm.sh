#!/usr/bin/env bash
# `kubus plan --release` beside what Helm then does. Helm 4 has two ways to write.
# usage: tests/e2e/plan_helm.sh [--server-side=false]
command -v helm >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

# chart: makes the chart of the manifests on standard input.
chart() {
  mkdir -p "$work/chart/templates"
  printf 'apiVersion: v2\nname: shop\nversion: 1.0.0\n' >"$work/chart/Chart.yaml"
  cat >"$work/chart/templates/all.yaml"
}
# plans CODE TEXT [OPTION…]: the plan of the chart ends with that code and prints the text. Its output stays in $out.
plans() {
  local rc=0
  out=$(helm template shop "$work/chart" -n "$ns" | kubus plan --release shop -n "$ns" -f - "${@:3}" 2>&1) || rc=$?
  [[ $rc == "$1" && $out == *"$2"* ]] || { say "FAILED: the plan ended with $rc, not with $1 and \"$2\": $out"; exit 1; }
}
says() { expect "$1" echo "$out"; }
upgrade() { helm upgrade --install shop "$work/chart" -n "$ns" "$@"; }
settings() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1, annotations: {${2:-}}}}"$'\n---'; }
# web PORT PASSWORD
web() {
  cat <<END
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{name: http, port: $1, targetPort: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {password: $(printf %s "$2" | base64), $2-key: eA==}}
---
END
}
# hook NAME EVENTS [MORE ANNOTATIONS] [MORE OF THE CONTAINER]
hook() {
  echo "{apiVersion: batch/v1, kind: Job, metadata: {name: $1, annotations: {${3:-} helm.sh/hook: \"$2\"}}, spec: {ttlSecondsAfterFinished: ${TTL:-9999}, template: {
    metadata: {annotations: {kubus.io/fake-exit: 0 after 1s}}, spec: {restartPolicy: Never, containers: [{${4:-} name: c, image: kubus.local/job:1}]}}}}"
  echo ---
}
# claim NAME [ANNOTATIONS]
claim() { echo "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1, annotations: {${2:-}}}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"$'\n---'; }

kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
export KUBECONFIG=$KUBUS_STATE/kubeconfig HELM_CACHE_HOME=$work/helm
way=${1:---server-side=true}
[[ $(helm version --short) != v3* ]] || way=--atomic=false
ns=shop-${way#*=}
kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $ns}}"
say "an install, $way"
{ web 8080 horse; claim data; claim scratch 'helm.sh/hook: pre-install'; settings kept 'helm.sh/resource-policy: keep'; hook migrate pre-install,pre-upgrade; hook smoke test; } | chart
plans 0 "Helm would install it"
says "+ job/migrate"
lacks smoke echo "$out"
upgrade "$way" >/dev/null

say "an upgrade that moves a port and drops objects"
{ web 80 zebra; claim scratch 'helm.sh/hook: pre-upgrade'; hook migrate pre-install,pre-upgrade; TTL=20 hook notify post-upgrade 'helm.sh/hook-delete-policy: hook-succeeded,'; } | chart
plans 0 "- persistentvolumeclaim/data"
for text in "configmap/kept would leave the release" "job/migrate would run as a pre-upgrade hook" "job/notify would run" "password changes" "horse-key"; do says "$text"; done
for text in "- configmap/kept" "+ job/notify" emVicmE aG9yc2U; do lacks "$text" echo "$out"; done
upgrade >/dev/null
equal "80" kubus get service web -n "$ns" -o 'jsonpath={.spec.ports[*].port}'
eventually_gone 10 kubus get pvc data -n "$ns"
expect kept kubus get configmap kept -n "$ns"
web 80 zebra | chart
plans 0 "No object would change"

say "what Helm refuses"
settings foreign | kubus apply -n "$ns" -f - >/dev/null
{ web 80 zebra; settings foreign; } | chart
plans 1 "Helm would refuse to adopt it"
refuse "invalid ownership metadata" upgrade
{ web 80 zebra; settings kept; } | chart
plans 0 "" # a kept object still has the marks of the release
upgrade >/dev/null
{ web 80 zebra; settings late; hook early pre-upgrade '' 'envFrom: [{configMapRef: {name: late}}],'; } | chart
plans 3 "job/early"

say "an edit by hand"
web 80 zebra | chart
kubus patch service web -n "$ns" -p '{"spec": {"ports": [{"port": 80, "targetPort": 81}]}}' >/dev/null
if [[ $way == --server-side=true ]]; then
  plans 1 conflict
  refuse conflict upgrade
  plans 0 "81 → 80" --force-conflicts
else
  plans 0 "81 → 80"
fi

say "bad input and missing permissions"
plans 2 "can't be combined with --release" --prune --all
refuse "no objects passed" kubus plan --release shop -n "$ns" -f - </dev/null
refuse "must name a release" kubus plan --release 'a,b' -f "$work/chart/templates/all.yaml"
kubus user create ann --role view -n "$ns" --kubeconfig "$work/ann.yaml" >/dev/null
plans 1 "which Helm keeps in Secrets" --kubeconfig "$work/ann.yaml"
kubus apply -n "$ns" -f - >/dev/null <<<'{apiVersion: v1, kind: Secret, metadata: {name: record}, stringData: {release: hunter2}}'
kubus label secret record -n "$ns" owner=helm name=shop version=99 status=deployed >/dev/null
plans 1 "secret/record has no record of Helm"
kubus label secret record -n "$ns" status=pending-upgrade --overwrite >/dev/null
plans 1 "Helm would refuse an upgrade"
