#!/usr/bin/env bash
# `kubus apply --guard` and `--confirm`, by a user of one namespace over HTTPS.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: shop}}'
kubus user create ann --role admin -n shop --kubeconfig "$work/ann" >/dev/null
ann() { kubus "$@" --kubeconfig "$work/ann" -n shop; }
# shop MODE [ANNOTATIONS]
shop() {
  cat <<YAML
{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {mode: $1}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}, annotations: {${2:-}}}, spec: {containers: [{name: c, image: i, envFrom: [{configMapRef: {name: web}}]}]}}}}
YAML
}
mode() { kubus get configmap web -n shop -o 'jsonpath={.data.mode}'; }
shop one | ann apply -f - >/dev/null
refuse "from 1s to 1h" ann apply -f - --guard 2h < <(shop two)

say "A harmless change restarts its reader, and stays"
shop two | ann apply -f - --guard 5s >"$work/out"
expect "restarted for the new configuration: deployment/web" cat "$work/out"
expect "the changes stay" cat "$work/out"

say "A crash reverts the whole command"
code=0
shop three 'kubus.io/fake-exit: 1 after 2s' | ann apply -f - --guard 1m >"$work/out" || code=$?
equal 3 echo "$code"
expect "ann changed configmap/web" cat "$work/out"
expect "because deployment/web got the Problem Crashing" cat "$work/out"
equal two mode
expect "ann's guard/apply-" kubus blame configmap/web -n shop
expect Reverted ann get guards

say "A canary is held, a repeated command has its Guard's result, and nothing stays held"
refuse "needs --guard" ann apply -f - --canary < <(shop held)
ann rollout status deployment/web >/dev/null
shop held | ann apply -f - --guard 5m --canary >"$work/first" 2>&1 &
first=$!
eventually 10 "held at the first new Pod: deployment/web" cat "$work/first"
eventually 10 "2 1" ann get deployment web -o 'jsonpath={.status.readyReplicas} {.status.updatedReplicas}'
shop held | ann apply -f - --guard 1s >"$work/second" 2>&1 &
second=$!
eventually 10 "so the verdict of guard/" cat "$work/second"
ann delete "$(ann get guards --field-selector status.state=Watching -o name)" >/dev/null
for job in "$first" "$second"; do
  if wait "$job"; then
    say "a command reports success without a verdict"
    exit 1
  fi
done
ann rollout status deployment/web --timeout 20s >/dev/null

say "A confirmation keeps the change"
expect "kubus confirm apply-" ann apply -f - --confirm 1m < <(shop four)
refuse "only its writer" kubus confirm
expect confirmed ann confirm
eventually 10 Confirmed ann get guards

say "A repeated job confirms the Guard of the first one"
waiting=$(shop again | ann apply -f - --confirm 1m | grep -o 'apply-[a-z0-9]*' | tail -1)
expect "kubus confirm $waiting" ann apply -f - --confirm 1m < <(shop again)
expect "guard/$waiting confirmed" ann confirm
eventually 10 Confirmed ann get "guard/$waiting"

say "The Guard outlives its command, and rescues a writer who is locked out"
binding=$(kubus get rolebindings -n shop -o 'jsonpath={.items[0].metadata.name}')
cat >"$work/lock.yaml" <<<"{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: $binding},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: admin}, subjects: [{kind: User, name: typo}]}"
"$bin/kubus" apply -f "$work/lock.yaml" --force-conflicts --guard 1m --confirm 10s --kubeconfig "$work/ann" -n shop >"$work/out" 2>&1 &
applying=$!
eventually 10 "can't be read" cat "$work/out"
kill -TERM "$applying"
wait "$applying" || true
expect "goes on in the cluster" cat "$work/out"
eventually 40 NotConfirmed ann get guards

say "A custom kind keeps the name guards"
# A new cache each time, because kubectl keeps what it has discovered.
discovering() { kubectl --kubeconfig "$work/ann" --cache-dir "$(mktemp -d -p "$work")" -n shop "$@"; }
expect NotConfirmed discovering get guards
kubus apply -f - >/dev/null <<YAML
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: guards.castle.example},
  spec: {group: castle.example, scope: Namespaced, names: {plural: guards, kind: Guard},
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}
---
{apiVersion: castle.example/v1, kind: Guard, metadata: {name: tom, namespace: shop}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: castle, namespace: shop},
  rules: [{apiGroups: [castle.example], resources: [guards], verbs: [list]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: castle, namespace: shop},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: castle}, subjects: [{kind: User, name: ann}]}
YAML
eventually 10 guard.castle.example/tom discovering get guards -o name
expect guard.castle.example/tom discovering get guard -o name
expect "the changes stay" ann apply -f - --guard 1s < <(shop five)
expect NotConfirmed ann get guards.kubus.io
expect NotConfirmed kubus get guards.kubus.io -n shop
kubus delete crd guards.castle.example >/dev/null
eventually 10 NotConfirmed discovering get guards
