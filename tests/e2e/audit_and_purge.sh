#!/usr/bin/env bash
# `kubus purge` removes a password from the history and from all files of the store. `kubus audit` shows who did it, and refused requests.
. "$(dirname "$0")/lib.sh"

password=correct-horse-battery-staple
map() {
  printf '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"db","annotations":{"last":"{\\"password\\":\\"%s\\"}"}},"data":{"password":"%s","n":"%s"}}' "$1" "$1" "$2"
}
kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
for i in $(seq 12); do
  map $password "$i" >"$work/map.json"
  kubus apply -f "$work/map.json" >/dev/null
done
for i in 13 14; do
  map no-longer-a-secret "$i" >"$work/map.json"
  kubus apply -f "$work/map.json" >/dev/null
done
revision() { kubus history configmap/db -o json | sed -n "$1s/.*\"revision\":\([0-9]*\).*/\1/p"; }
twelfth=$(revision 12)
[[ -n $(grep -rlaF $password "$KUBUS_STATE/store") ]] || { say "FAILED: the test sees nothing"; exit 1; }

# Refused while the current version has the value; counts without --yes; then purges.
expect "12 past versions of configmap/db have such values" kubus purge configmap/db --path data.password
refuse "still holds the value" kubus purge configmap/db --path data.password --from "$((twelfth + 1))" --yes
refuse "there is no field" kubus purge configmap/db --path data2.password --yes
expect "$password" kubus get configmap db --at "$twelfth" -o json
expect "purged from 12 past versions" kubus purge configmap/db --path data.password --yes
expect '"password": "[purged]"' kubus get configmap db --at "$twelfth" -o json
expect '"n": "12"' kubus get configmap db --at "$twelfth" -o json
kubus history configmap/db -o json >"$work/history"
if grep -qF $password "$work/history"; then say "FAILED: the history shows it"; exit 1; fi

# Gone from the journal immediately, from the tables' file after the next start.
eventually 10 "" bash -c "! grep -rqaF $password '$KUBUS_STATE/store/journal'"
kill_component store
expect no-longer-a-secret kubus get configmap db -o json
found=$(grep -rlaF $password "$KUBUS_STATE" || true)
[[ -z $found ]] || { say "FAILED: it lies in $found"; exit 1; }
expect '"password": "[purged]"' kubus get configmap db --at "$twelfth" -o json

# Who changed what, from where, and whose requests were refused.
audit() { kubus audit --since -1h "$@"; }
expect "allowed  kubus-admin from $(hostname) kubus  purge configmaps/default/db: data.password of 12 versions" audit
expect "data.n: \"13\" → \"14\"" audit --kind configmap --name db --diff
port=$(sed -n 's/.*server: https:\/\/[^:]*:\([0-9]*\).*/\1/p' "$KUBUS_STATE/kubeconfig" | head -1)
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$work/eve.key" -subj /CN=eve -out "$work/eve.csr" 2>/dev/null
openssl x509 -req -in "$work/eve.csr" -CA "$KUBUS_STATE/pki/ca.crt" -CAkey "$KUBUS_STATE/pki/ca.key" -set_serial 77 -days 1 \
  -extfile <(echo extendedKeyUsage=clientAuth) -out "$work/eve.crt" 2>/dev/null
for _ in 1 2 3; do
  curl -sk --cert "$work/eve.crt" --key "$work/eve.key" -A "sneaky/1.0" \
    "https://127.0.0.1:$port/api/v1/namespaces/default/secrets/db" >"$work/answer" || true
done
grep -q Forbidden "$work/answer" || { say "FAILED: it was not refused: $(cat "$work/answer")"; exit 1; }
expect "eve from 127.0.0.1 sneaky/1.0  get secrets/default/db  Forbidden" audit --refused
expect "(3 times until" audit --refused --user eve
if audit --refused --user eve | grep -q allowed; then say "FAILED: --refused shows more"; exit 1; fi
expect '"decision":"refused"' audit --refused -o json
# Requests of unauthenticated clients are logged too, with or without a token.
for header in "X-None: 1" "Authorization: Bearer made-up"; do
  curl -sk -A "stranger/1.0" -H "$header" -X DELETE "https://127.0.0.1:$port/api/v1/namespaces/default/pods/web" >"$work/answer"
  grep -q Unauthorized "$work/answer" || { say "FAILED: a stranger was not refused: $(cat "$work/answer")"; exit 1; }
done
eventually 10 "system:anonymous from 127.0.0.1 stranger/1.0  delete pods/default/web  Forbidden" audit --refused
kubus apply -f "$work/map.json" >/dev/null # anything that is written carries it to the disk
kubus down >/dev/null
refuse "there is no kind \"gnomes\"" kubus up --keep-kind gnomes=1h
kubus up --keep-kind configmaps=2s >/dev/null
expect "sneaky/1.0" audit --refused

# Values of one kind are pruned before the rest of the history; who changed which fields is kept.
expect "configmaps 2s" kubus status
kubus delete configmap db >/dev/null
then_gone() { ! kubus get configmap db --at "$twelfth" -o json 2>&1; }
eventually 20 "they are kept for 2s" then_gone
expect "changed configmap/db  (values pruned)" kubus history configmap/db
expect "allowed  kubus-admin from $(hostname) kubus  modified configmaps/default/db" audit --kind configmap --name db
refuse "were pruned" kubus blame configmap/db --at "$twelfth"
kubus down >/dev/null
expect consistent kubus store check
say "ok"
