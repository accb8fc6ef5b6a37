#!/usr/bin/env bash
# A new cluster keeps changes beyond its exact history: for history, blame, why and undo, in backups, and until a purge.
. "$(dirname "$0")/lib.sh"

kubus up --hollow 1 --api-port 0 --bus-port 0 --keep-hours 0 --keep-revisions 5 >/dev/null
apply() { kubus apply -f - <<<"$1" >/dev/null; }
map() { apply "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1, namespace: shop}, data: {$2}}"; }
revision() { kubus get "$1" -n shop -o 'jsonpath={.metadata.resourceVersion}'; }
unreadable() { ! kubus get configmaps --at "$1" 2>&1; }
compact() {
  map marker "at: '$EPOCHREALTIME'"
  for i in $(seq 8); do map filler "i: '$i'"; done
  eventually 20 compacted unreadable "$(revision configmap/marker)"
}
apply "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"
map api "database: db-one"
apply "{apiVersion: apps/v1, kind: Deployment, metadata: {name: api, namespace: shop}, spec: {selector: {matchLabels: {app: api}},
  template: {metadata: {labels: {app: api}}, spec: {containers: [{name: api, image: 'api:1',
  env: [{name: DB, valueFrom: {configMapKeyRef: {name: api, key: database}}}]}]}}}}"
kubus rollout status deployment/api -n shop >/dev/null
map api "db: db-one"
cause=$(revision configmap/api)
map api "db: db-one, color: blue"
kubus scale deployment/api -n shop --replicas 0 >/dev/null
compact

say "questions reach them"
expect "old changes from revision" kubus status
expect database kubus history configmap/api -n shop --since -30d
expect spec.replicas kubus history deployment/api -n shop
lacks unknown kubus history deployment/api -n shop
expect "\"revision\":$cause," kubus blame configmap/api -n shop -o json
lacks color kubus blame configmap/api -n shop --at "$cause"
kubus scale deployment/api -n shop --replicas 1 >/dev/null
eventually 20 "kubus undo $cause" kubus why deployment/api -n shop
kubus export "$work/export" >/dev/null
expect database kubus history configmap/api -n shop --file "$work/export"

say "a backup has them"
kubus backup "$work/backup" >/dev/null
kubus down >/dev/null
kubus restore "$work/backup" --replace >/dev/null
kubus up >/dev/null
kubus undo "$cause" --yes >/dev/null
equal "db-one blue" kubus get configmap/api -n shop -o 'jsonpath={.data.database} {.data.color}'

say "a deleted workload returns"
kubus delete deployment/api -n shop >/dev/null
compact
expect deployment/api kubus undo deployment/api -n shop --yes
kubus rollout status deployment/api -n shop >/dev/null

say "a name that returns in a new namespace is a new object"
lend() {
  apply "{apiVersion: v1, kind: Namespace, metadata: {name: lent}}"
  apply "{apiVersion: v1, kind: ConfigMap, metadata: {name: cfg, namespace: lent}}"
}
lend
kubus delete namespace lent >/dev/null
eventually_gone 30 kubus get namespace lent
lend
compact
expect "a new object; the previous one was deleted" kubus history configmap/cfg -n lent
lacks "a new object" kubus history configmap/api -n shop

say "a purge removes them"
expect "old changes in namespace shop" kubus purge namespace/shop --yes
lacks "\"revision\":$cause," kubus history configmap/api -n shop -o json
kubus down >/dev/null
expect consistent kubus store check
say "ok"
