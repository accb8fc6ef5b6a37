#!/usr/bin/env bash
# A StorageVersionMigration rewrites the objects of its kind, or reports why it can't.
source "$(dirname "$0")/lib.sh"

# define STORAGE_VERSION [CONVERSION]
define() {
  local versions="" version storage
  for version in v1 v2; do
    storage=false
    [[ $version != "$1" ]] || storage=true
    versions+="{name: $version, served: true, storage: $storage, schema: {openAPIV3Schema: {type: object, properties: {watts: {type: integer}}}}},"
  done
  kubus apply -f - >/dev/null <<<"{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: lamps.example.com},
    spec: {group: example.com, scope: Namespaced, names: {kind: Lamp, plural: lamps}, versions: [$versions], conversion: {${2:-strategy: None}}}}"
}
# migrate NAME GROUP RESOURCE RESULT
migrate() {
  kubus apply -f - >/dev/null <<<"{apiVersion: storagemigration.k8s.io/v1, kind: StorageVersionMigration, metadata: {name: $1},
    spec: {resource: {group: '$2', resource: $3}}}"
  eventually 60 "$4" kubus get storageversionmigration "$1" -o 'jsonpath={.status.conditions[*].type}: {.status.conditions[*].message}'
}
stored_versions() { kubus get crd lamps.example.com -o 'jsonpath={.status.storedVersions[*]}'; }
lamps() { kubus get lamps -o 'jsonpath={range .items[*]}{.apiVersion} {.watts}{"\n"}{end}' | uniq -c | xargs; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
define v1
printf -- '---\n{apiVersion: example.com/v1, kind: Lamp, metadata: {name: l%s}, watts: 40}\n' {1..210} | kubus apply -f - >/dev/null

say "an object that needs a webhook fails the migration"
webhook="strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {service: {namespace: default, name: none, port: 443}}}"
define v2 "$webhook"
migrate converted example.com lamps "Failed: controllers can't call the conversion webhook"
equal "210 example.com/v1 40" lamps
equal "v1 v2" stored_versions

say "all pages are rewritten"
define v2
migrate plain example.com lamps "Succeeded: all objects are stored as example.com/v2"
equal v2 stored_versions
define v2 "$webhook" # then the CLI shows objects as they are stored
equal "210 example.com/v2 40" lamps

say "kinds without a definition"
migrate builtin apps deployments "Succeeded: nothing to write"
migrate secrets "" secrets "Failed: a migration doesn't re-encrypt"
migrate unknown "" lamps "Failed: the cluster stores no such resource"
expect deployments.apps kubus get storageversionmigrations
