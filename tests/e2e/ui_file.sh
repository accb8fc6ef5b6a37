#!/usr/bin/env bash
# `kubus ui --file` answers from an export as the cluster did, without the cluster, and with curl.
source "$(dirname "$0")/lib.sh"

export TMPDIR=$work
# open_file FILE: sets `ui`, `address` and `secret`.
open_file() {
  : >"$work/ui.out"
  "$bin/kubus" ui --no-open --file "$1" </dev/null >"$work/ui.out" &
  ui=$!
  eventually 60 "works once" cat "$work/ui.out"
  address=$(grep -o 'http://[0-9.:]*' "$work/ui.out")
  secret=$(curl -fsS "$address/ui/session" -d "{\"code\": \"$(sed -n 's/.*#code=//p' "$work/ui.out")\"}" | jq -r .token)
}
close_file() { kill "$ui" && wait "$ui"; }
ask() { curl -sS -m 30 -H "Authorization: Bearer $secret" "$address$1" "${@:2}"; }
config() { kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: ConfigMap, metadata: {name: config}, data: {PORT: \"$1\"}}"; }
revision() { kubus get configmap/config -o 'jsonpath={.metadata.resourceVersion}'; }
leftovers() { find "$work" -maxdepth 1 -name 'kubus-replay-*' | grep -q .; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
config 7070
first=$(revision)
config tcp-8080
second=$(revision)
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {password: c3RhcGxl}}'
config tcp-80B0
last=$(revision)
kubus export "$work/all.kubus" >/dev/null
kubus export "$work/part.kubus" --redact --from $((second + 1)) --to "$last" >/dev/null
rests
kubus down --force >/dev/null
exported_by=$(date -u +%FT%T.%6NZ)

say "an entire export"
state='/history/v1/state?kind=cm&namespace=default&name=config'
open_file "$work/all.kubus"
equal '["file","all.kubus"]' jq -c '[.mode, .name]' <(ask /ui/session)
equal true jq ".now < \"$exported_by\"" <(ask /history/v1)
expect '"PORT":"7070"' ask "$state&at=$first"
expect '"PORT":"tcp-80B0"' ask "$state"
expect '"before":"tcp-8080","after":"tcp-80B0"' ask '/history/v1/events?kind=cm'
expect '"name":"deployments"' ask /apis/apps/v1
equal '["db",null]' jq -c '.items[0] | [.metadata.name, .data]' <(ask '/history/v1/state?kind=secret&namespace=default&withSecrets=true')
expect "an export gets no new events" ask '/history/v1/events?follow=true'
expect "an export can't be changed" ask /history/v1/undo -H 'Content-Type: application/json' -d '{"last": true}'
expect '"code":405' ask /api/v1/namespaces/default/configmaps/config -X DELETE
close_file

say "a redacted part"
open_file "$work/part.kubus"
expect '"code":410' ask "$state&at=$first"
equal true jq '.now == .time' <(ask "/history/v1?at=$last")
equal config jq -r '.items[0].metadata.name' <(ask "$state")
refuse "" grep -e tcp-8080 -e tcp-80B0 <(ask '/history/v1/events?kind=cm&objects=true')
close_file

say "an export of an earlier release"
open_file "$(dirname "$0")/../release/released/data/history.archive"
expect '"name":"default"' ask '/history/v1/state?kind=ns'
close_file

say "files that can't be opened"
head -c -10 "$work/all.kubus" >"$work/cut.kubus"
for file in "$work/cut.kubus" "$work/missing.kubus" "$0"; do refuse "$file" kubus ui --no-open --file "$file"; done
eventually_gone 10 leftovers
say "ok"
