#!/usr/bin/env bash
# The CloudEvents of two new clusters of one name have different sources. A cluster keeps its source, also one of an earlier release.
source "$(dirname "$0")/lib.sh"
port=18471
python3 "$(dirname "$0")/http_sink.py" "$port" "$work/taken" &
eventually 20 204 curl -si -d '' "http://127.0.0.1:$port/"
up() { kubus up --no-node --api-port 0 --bus-port 0 --allow-subscription-addresses 127.0.0.1/32 "$@" >/dev/null; }
# send NAME: sets $source to the source of a sample and of the creation of that ConfigMap.
send() {
  : >"$work/taken"
  expect accepted kubus subscribe configmaps "$1" --name "$1" --webhook "http://127.0.0.1:$port/" --test
  kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: ConfigMap, metadata: {name: $1}}"
  eventually 20 "configmaps/default/$1" cat "$work/taken"
  source=$(jq -r .source "$work/taken" | sort -u)
}
# Replaces the cluster with a new one from its backup.
move() {
  kubus backup "$work/$1.kubus" >/dev/null
  kubus down --force >/dev/null
  KUBUS_STATE=$work/$1
  mkdir "$KUBUS_STATE"
  cp -r "$work/cluster/pki" "$KUBUS_STATE"
  kubus restore "$work/$1.kubus" >/dev/null
  up
}

up
send a
first=$source
expect /kubus/default/ echo "$first"
kubus down --force >/dev/null
mv "$work/cluster" "$work/first"
up
send a
second=$source
lacks "$first" echo "$second"

say "A restore keeps the source"
move restored
send b
equal "$second" echo "$source"

say "A cluster of an earlier release keeps its source until somebody chooses one"
kubus down --force >/dev/null
jq 'del(.subscriptionSource)' "$KUBUS_STATE/config.json" >"$work/config.json"
cp "$work/config.json" "$KUBUS_STATE"
up
# The edit reaches the store a moment later, and the backup must have it.
stored_source() { kubus get clustersettings -o json | jq -r '"(\(.items[0].spec.subscriptionSource // ""))"'; }
eventually 20 "()" stored_source
move earlier
send c
equal /kubus/default echo "$source"
refuse "takes a URI" up --restart --subscription-source "a b"
up --restart --subscription-source urn:shop:eu
send d
equal urn:shop:eu echo "$source"
