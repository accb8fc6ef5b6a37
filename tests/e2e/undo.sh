#!/usr/bin/env bash
# `kubus undo` of entire commands of kubus and kubectl, with the real controllers; and applying what `kubus get --at` prints.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
shop() {
  cat <<YAML
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: shop}, data: {mode: "mode-$1"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: shop}, stringData: {word: "word-$1"}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:$1"}]}}}}
YAML
}
state() {
  k get -n shop configmap/settings secret/key deployment/web \
    -o go-template='{{range .items}}{{with .data}}{{or .mode (base64decode .word)}} {{else}}{{(index .spec.template.spec.containers 0).image}}{{end}}{{end}}' \
    --allow-missing-template-keys
}
has_version() { equal "mode-$1 word-$1 web:$1" state; }

say "one kubus apply is one undo, and shows no Secret"
shop 1 | kubus apply -f - >/dev/null
shop 2 | kubus apply -f - >/dev/null
kubus undo last | tee "$work/plan"
expect "data.word (the values are secret)" cat "$work/plan"
refuse "" grep -e word-1 -e d29yZC0 "$work/plan"
has_version 2
expect "undone at revision" kubus undo deployment/web -n shop --yes
has_version 1
expect "kubus-admin undid revision" kubus undo last

say "the administrator has one name in text and filters, and programs still get the actor"
expect "kubus-admin changed configmap/settings" kubus events configmaps -n shop --actor kubus-admin
expect "kubus-admin from" kubus audit --user kubus-admin --kind configmap
expect kubus-admin kubus blame configmap/settings -n shop
equal admin jq -r .author <(kubus undo last -o json)

say "so is one kubectl apply"
shop 3 | k apply -f - >/dev/null 2>&1
has_version 3
expect '"complete": true' kubus undo last --yes -o json
has_version 1

say "and one kubectl delete, with the Namespace"
shop 1 | k delete --ignore-not-found -f - >/dev/null
eventually_gone 20 kubus get namespace shop
# Only the text for people leaves out this undo.
equal "shop true" jq -r '.deletions[] | "\(.subject.name) \(.wayBack.undo == .cause.revision and .cause.revision > 0)"' <(kubus why -o json)
kubus undo last --yes
has_version 1
shop 4 | kubus apply -f - >/dev/null

say "an earlier version can be applied"
at=$(k get -n shop deployment/web -o jsonpath='{.metadata.resourceVersion}')
kubus get -n shop configmap/settings secret/key deployment/web --at "$at" -o yaml >"$work/old.yaml"
kubus patch -n shop configmap/settings -p '{"data":{"mode":"other"}}' >/dev/null
kubus delete -n shop secret/key deployment/web >/dev/null
kubus apply -f "$work/old.yaml" >/dev/null
has_version 4

say "all changes of a pipeline are undone with the command that the plan prints"
for version in 5 6; do
  shop "$version" | k apply --as system:serviceaccount:ci:deployer --as-group system:masters -f - >/dev/null 2>&1
done
has_version 6
kubus undo --by serviceaccount:ci:deployer --since -1h | tee "$work/plan"
read -ra words < <(grep -o 'undo --by .* --yes' "$work/plan")
expect "undone at revision" kubus "${words[@]}"
has_version 4
refuse "both --by and --since" kubus undo last --since -1h
refuse "can't be combined" kubus undo last --by admin --since -1h

say "a part is no success"
kubus patch -n shop configmap/settings -p '{"immutable":true}' >/dev/null
refuse "configmap/settings -n shop: " kubus undo last --yes
refuse "name one revision" kubus undo shop
