#!/usr/bin/env bash
# Backups under load and restores: the latest state, an earlier one, killed halfway, and from truncated or altered files.
source "$(dirname "$0")/lib.sh"
trap 'rc=$?; set +e; [[ -n ${writer:-} ]] && kill "$writer" 2>/dev/null; (exit "$rc"); cleanup' EXIT
RANDOM=7

config() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\ndata:\n  value: "%s"\n' "$1" "$2"; }
put() { kubus apply -f - < <(config "$1" "$2") >/dev/null; }
revision() { kubus get cm/"$1" -o json | sed -n 's/.*"resourceVersion": "\([0-9]*\)".*/\1/p'; }
past() { kubus events -A -o line "${@:2}" | awk -v e="$1" '$1 <= e'; }
last_of() { sed -n 's/.*revisions [0-9]* to \([0-9]*\),.*/\1/p' "$1"; }
up() { kubus up "$@" >/dev/null; }
down() { kubus down >/dev/null; }

up --no-node --api-port 0 --bus-port 0
kubus apply -f - >/dev/null <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: cogs.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: cogs, kind: Cog}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {teeth: {type: integer}}}}}
YAML
kubus apply -f - <<<'{"apiVersion":"example.com/v1","kind":"Cog","metadata":{"name":"c"},"teeth":12}' >/dev/null
for value in 1 2 3; do put a "$value"; [[ $value == 2 ]] && second=$(revision a); done
printf 'apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {password: horse}\n' >"$work/secret.yaml"
kubus apply -f "$work/secret.yaml" >/dev/null
put b x
kubus delete cm b >/dev/null
moment=$(date -u +%Y-%m-%dT%H:%M:%S.%NZ)

say "a backup under load"
(i=0; while :; do put load $((i += 1)); done) &
writer=$!
eventually 10 "load" kubus get cm
kubus backup "$work/x.kubus" >"$work/said" 2>&1 || { say "FAILED: $(cat "$work/said")"; exit 1; }
last=$(last_of "$work/said")
expect "" kubus get cm load # still there, and still written
before=$(revision load)
eventually 10 "changed" bash -c "[[ \$('$bin/kubus' get cm/load -o json | sed -n 's/.*\"resourceVersion\": \"\([0-9]*\)\".*/\1/p') != $before ]] && echo changed"
past "$last" >"$work/past"
diff "$work/past" <(past "$last" --file "$work/x.kubus")

say "the store's files are consistent under load"
for _ in 1 2 3; do expect "journal segments are consistent" kubus store check; done

say "no file is left after a kill or on a full disk"
for _ in 1 2 3 4 5 6; do
  "$bin/kubus" backup "$work/killed.kubus" >/dev/null 2>&1 &
  pid=$!
  pause "0.0$((RANDOM % 10))"
  kill -9 "$pid" 2>/dev/null || true
  wait "$pid" 2>/dev/null || true
  [[ ! -e $work/killed.kubus ]] || { expect "" kubus events -o line --file "$work/killed.kubus"; rm "$work/killed.kubus"; }
done
expect "records" kubus backup "$work/killed.kubus"
full() { (trap '' XFSZ; ulimit -f 1; "$bin/kubus" backup "$work/full.kubus"); }
refuse "cannot write $work/full.kubus" full
[[ -z $(find "$work" -name 'full.kubus*') ]] || { say "FAILED: something of it is left"; exit 1; }
kill "$writer"
wait "$writer" 2>/dev/null || true
writer=

say "invalid files are refused"
refuse "kubus down" kubus restore "$work/x.kubus" --replace
down
refuse "has a state" kubus restore "$work/x.kubus"
refuse "is after its last" kubus restore "$work/x.kubus" --to 999999 --replace
refuse "is neither a backup nor an export" kubus restore "$0" --replace
head -c $(($(stat -c %s "$work/x.kubus") / 2)) "$work/x.kubus" >"$work/cut.kubus"
refuse "$work/cut.kubus" kubus restore "$work/cut.kubus" --replace
cp "$work/x.kubus" "$work/altered.kubus"
flip "$work/altered.kubus" $(($(stat -c %s "$work/x.kubus") / 3))
refuse "$work/altered.kubus" kubus restore "$work/altered.kubus" --replace
mv "$KUBUS_STATE/pki/secrets.keys" "$work/keys"
(umask 077 && head -c 0 /dev/null >"$KUBUS_STATE/pki/secrets.keys")
refuse "key" kubus restore "$work/x.kubus" --replace
mv "$work/keys" "$KUBUS_STATE/pki/secrets.keys"

say "after a kill, either the old or the new state is complete"
for _ in $(seq 12); do
  "$bin/kubus" restore "$work/x.kubus" --replace >/dev/null 2>&1 &
  pid=$!
  pause "0.0$((RANDOM % 10))"
  kill -9 "$pid" 2>/dev/null || true
  wait "$pid" 2>/dev/null || true
  expect "consistent" kubus store check
done
up
diff "$work/past" <(past "$last")
down

say "restores the latest state"
expect "up to revision $last" kubus restore "$work/x.kubus" --replace
up
diff "$work/past" <(past "$last")
expect "$(printf horse | base64)" kubus get secret s -o json
expect '"3"' kubus get cm a -o json
expect '"teeth": 12' kubus get cog c -o json
put a 4
expect '"3" → "4"' kubus history cm/a
expect "restored to revision $last" kubus get events -n kube-system
expect '"2"' kubus get cm a -o json --at "$second"
refuse "was restored to revision $last" kubus get cm a --at $((last + 1))
kubus backup "$work/restored.kubus" >/dev/null
diff <(kubus events cm a) <(kubus events cm a --file "$work/restored.kubus")
expect configmap/a kubus replay --file "$work/restored.kubus" --from "$second" --run -- "$bin/kubus" get cm a -o name

say "an export starts later and omits Secrets"
expect "records" kubus export "$work/later.kubus" --from "$second" --to "$last"
diff <(awk -v b="$second" '$1 >= b' "$work/past") <(past "$last" --file "$work/later.kubus" --since $((second - 1)))
expect '"2"' kubus get cm a -o json --at "$second" --file "$work/later.kubus"
expect '"teeth": 12' kubus get cog c -o json --file "$work/later.kubus"
refuse "" kubus get cm a -o json --at $((second - 2)) --file "$work/later.kubus"
expect "records" kubus export "$work/masked.kubus" --redact --mask secret/s:metadata.annotations
expect '"[purged]"' kubus get cm a -o json --file "$work/masked.kubus"
kubus events cm a -o json --file "$work/masked.kubus" >"$work/masked"
if grep -qE '"value": ?"[0-9]"' "$work/masked"; then say "FAILED: it shows the values"; exit 1; fi
refuse "KIND[/NAME]:PATH" kubus export "$work/none.kubus" --mask nothing
refuse "there is no field" kubus export "$work/none.kubus" --mask configmap:nothing

say "the check finds an altered byte in the journal"
# A later write must follow the altered one: damage to the last batch looks like a torn end, which is valid.
put a value-to-alter
put a later-value
down
expect "journal segments are consistent" kubus store check
segment=$(find "$KUBUS_STATE/store/journal" -name '*.seg' | sort | tail -n 1)
cp "$segment" "$work/segment"
flip "$segment" "$(offset_of "$segment" value-to-alter)"
refuse "journal: $segment" kubus store check
cp "$work/segment" "$segment"

say "restores an earlier state"
expect "the former state is now" kubus restore "$work/x.kubus" --to "$second" --replace
up
expect '"2"' kubus get cm a -o json
refuse "" kubus get secret s
diff <(awk -v e="$second" '$1 <= e' "$work/past") <(past "$second")
down
expect "the former state is now" kubus restore "$work/x.kubus" --to "$moment" --replace
up
expect '"3"' kubus get cm a -o json
refuse "" kubus get cm b
refuse "" kubus get cm load

say "restores into an empty directory"
down
mkdir "$work/other"
cp -r "$KUBUS_STATE/pki" "$work/other/pki"
expect "start the cluster with" kubus restore "$work/x.kubus" --state "$work/other"
expect '"serviceCIDR"' cat "$work/other/store/settings.json"
say "ok"
