#!/usr/bin/env bash
# The Node.js example follows ConfigMaps while store and bus are killed, and resumes from its state file. Skipped without node and npm.
command -v npm >/dev/null && command -v node >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

tar -C "$(dirname "$0")/../.." --exclude node_modules --exclude dist -c compose/examples/node bus/clients/typescript | tar -C "$work" -x
example=$work/compose/examples/node
(cd "$example" && npm ci --silent --no-audit --no-fund >/dev/null 2>&1) || { say "npm ci failed"; exit 1; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
follow() { (cd "$example" && node subscribe.js --credentials "$KUBUS_STATE/credentials/admin.json" --lane configmaps --state "$work/position" "$@"); }
create() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\n' "$1" | kubus apply -f - >/dev/null; }

say "follows while the store and the bus are killed"
rests
last=$(kubus events -o line | tail -n 1 | awk '{print $1}')
follow --after "$last" --once 8 >"$work/first.txt" &
reader=$!
for n in 1 2 3; do create "a-$n"; done
kill_component store
for n in 4 5; do create "a-$n"; done
kill_component nats-server
for n in 6 7 8; do create "a-$n"; done
wait "$reader"
for n in 1 2 3 4 5 6 7 8; do
  [[ $(grep -c "a-$n\b" "$work/first.txt") == 1 ]] || { say "FAILED: a-$n was not seen exactly once"; cat "$work/first.txt"; exit 1; }
done

say "resumes after the last event"
for n in 1 2 3; do create "b-$n"; done
follow --once 3 >"$work/second.txt"
for n in 1 2 3; do
  [[ $(grep -c "b-$n\b" "$work/second.txt") == 1 ]] || { say "FAILED: b-$n was not seen exactly once"; cat "$work/second.txt"; exit 1; }
done
say "ok"
