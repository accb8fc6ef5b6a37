#!/usr/bin/env bash
# A control plane with a real bus: writes, errors, history, and recovery after each component is killed.
source "$(dirname "$0")/lib.sh"

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
expect Active kubus get namespaces

say "writes and their history"
config() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\ndata:\n  value: "%s"\n' "$1" "$2"; }
expect "configmap/a created" kubus apply -f - < <(config a 1)
expect "configmap/a unchanged" kubus apply -f - < <(config a 1)
first=$(kubus get cm/a -o json | sed -n 's/.*"resourceVersion": "\([0-9]*\)".*/\1/p')
expect "configmap/a configured" kubus apply -f - < <(config a 2)
refuse "add --force-conflicts" kubus apply --field-manager other -f - < <(config a 3)
expect '"1" → "2"' kubus history cm/a
expect 'value: "1"' kubus get cm/a -o yaml --at "$first"
expect 'value: "2"' kubus get cm/a -o yaml
expect "admin changed configmap/a" kubus events cm a

say "invalid input is refused and changes nothing"
# Leaders renew their leases meanwhile.
newest() { kubus events -o line | grep -v leases | tail -n 1; }
rests
head_before=$(newest)
refuse "line 2, column" kubus apply -f - <<<$'a: b\n c: [1'
refuse 'unknown field "dat"' kubus apply -f - <<<$'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\ndat: {}'
refuse "data[value]: expected a string" kubus apply -f - <<<$'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\ndata:\n  value: 1'
refuse 'no matches for kind "Nothing" in version "v1"' kubus apply -f - <<<$'apiVersion: v1\nkind: Nothing\nmetadata:\n  name: a'
refuse "spec.containers" kubus apply -f - <<<$'apiVersion: v1\nkind: Pod\nmetadata:\n  name: p\nspec: {}'
refuse "not found" kubus get pod nothing
refuse "--at takes" kubus get pods --at yesterday
big=$(head -c 1600000 /dev/zero | tr '\0' x)
config big "$big" >"$work/big.yaml"
refuse "" kubus apply -f "$work/big.yaml"
[[ $(newest) == "$head_before" ]] || { say "FAILED: a refused write left an event"; exit 1; }

say "warnings and errors about Pods"
pod() { printf '{"apiVersion":"v1","kind":"Pod","metadata":{"name":"%s"},"spec":{"containers":[{"name":"c","image":"x",%s}]}}' "$1" "$2"; }
twice='"env":[{"name":"A"},{"name":"A"}]'
hides='spec.containers[0].env[1]: hides the earlier definition of'
expect "Warning: $hides \"A\"" kubus apply -f - < <(pod twice "$twice")
for part in certificate-authority client-certificate client-key; do
  sed -n "s/.*$part-data: *//p" "$KUBUS_STATE/kubeconfig" | tr -d '"' | base64 -d >"$work/$part.pem"
done
post() {
  curl -s -i --cacert "$work/certificate-authority.pem" --cert "$work/client-certificate.pem" --key "$work/client-key.pem" \
    -H 'Content-Type: application/json' -d "$1" "$(sed -n 's/.*server: *//p' "$KUBUS_STATE/kubeconfig")/api/v1/namespaces/default/pods?dryRun=All"
}
expect "warning: 299 - \"$hides" post "$(pod again "$twice")"
expect '"details":{"name":"wrong"' post "$(pod wrong '"imagePullPolicy":"Maybe"')"

say "ps shows what each component is"
command_line() { tr '\0' ' ' <"/proc/$(pid_of "$1")/cmdline"; }
expect "kubus-scheduler --credentials $KUBUS_STATE" command_line scheduler
expect "keep-users --state $KUBUS_STATE" command_line users

say "kill -9 of each component, then of all"
for round in 1 2 3; do
  for component in store nats-server gateway scheduler; do
    expect created kubus apply -f - < <(config "before-$component-$round" x)
    kill_component "$component"
    expect "before-$component-$round" kubus get cm "before-$component-$round"
    expect created kubus apply -f - < <(config "after-$component-$round" x)
  done
done
supervisor=$(sed -n 's/.*"pid":\([0-9]*\),"components".*/\1/p; s/^{"pid":\([0-9]*\),.*/\1/p' "$KUBUS_STATE/run/status.json" | head -n 1)
kill -9 "$supervisor"
eventually_gone 30 is_running "$KUBUS_STATE"
expect ready kubus up
[[ $(kubus get cm -o name | grep -c -E 'before|after') == 24 ]] || { say "FAILED: acknowledged writes are missing"; exit 1; }

say "a second up, and down"
expect "already running" kubus up
expect "add --restart to apply --keep-hours, --keep-kind to the running cluster" kubus up --keep-hours 72 --keep-kind pods=6h
refuse "the cluster keeps running" kubus up --restart --address 203.0.113.254
expect "already running" kubus up
refuse "can't change --pod-cidr, --hollow of an existing cluster" kubus up --pod-cidr 10.9.0.0/16 --no-node --hollow 5
expect stopped kubus down
expect "was not running" kubus down
expect ready kubus up
expect "after-store-1" kubus get cm after-store-1
say "ok"
