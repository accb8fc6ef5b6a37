#!/usr/bin/env bash
# The values of Secrets are in no file, event or log in the clear, also after a key rotation. The store doesn't start without the key.
. "$(dirname "$0")/lib.sh"

password=correct-horse-battery-staple
later=another-horse-entirely
encoded=$(printf %s $password | base64)
shown() { # the files and texts that show one of the values
  grep -rlaF -e $password -e "$encoded" -e $later -e "$(printf %s $later | base64)" "$@" || true
}
nothing_shown() {
  local found
  found=$(shown "$KUBUS_STATE")
  [[ -z $found ]] || { say "FAILED: $1: a value lies in the clear in $found"; exit 1; }
}
manifest() {
  cat <<YAML
apiVersion: v1
kind: Secret
metadata:
  name: db
  annotations:
    team: shop
    kubectl.kubernetes.io/last-applied-configuration: '{"data":{"password":"$(printf %s "$1" | base64)"}}'
    note: "it is $1"
stringData:
  password: $1
YAML
}

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
keys=$KUBUS_STATE/pki/secrets.keys
[[ $(stat -c %a "$keys") == 600 ]] || { say "FAILED: the key file's mode"; exit 1; }

manifest $password >"$work/secret.yaml"
kubus apply -f "$work/secret.yaml" >/dev/null
manifest $later >"$work/secret.yaml"
kubus apply -f "$work/secret.yaml" >/dev/null
refuse "data" kubus patch secret db --type merge -p "{\"data\":{\"password\":\"$later%\"}}"
expect "$(printf %s $later | base64)" kubus get secret db -o json
nothing_shown "after two writes"
for form in diff line json cloudevents; do kubus events --routine -o $form >"$work/events.$form"; done
for form in diff line json; do kubus history secret/db -o $form >"$work/history.$form"; done
found=$(shown "$work"/events.* "$work"/history.*)
[[ -z $found ]] || { say "FAILED: a value is shown in $found"; exit 1; }
grep -q '"name":"db"' "$work/events.json"

# The last writes are only in the journal; a killed store recovers them.
kill_component store
expect "$(printf %s $later | base64)" kubus get secret db -o json
expect "$encoded" kubus get secret db --at "$(kubus history secret/db -o json | head -1 | sed 's/.*"revision":\([0-9]*\).*/\1/')" -o json

# Key rotation while the cluster runs.
for i in $(seq 20); do
  printf 'apiVersion: v1\nkind: Secret\nmetadata: {name: s%d}\nstringData: {password: %s}\n---\n' "$i" $password
done >"$work/many.yaml"
kubus apply -f "$work/many.yaml" >/dev/null
old=$(kubus secrets keys | head -1 | cut -d' ' -f1)
expect "deletes the old keys" kubus secrets rotate
expect "unused" kubus secrets keys
new=$(kubus secrets keys | head -1 | cut -d' ' -f1)
[[ $new != "$old" ]] || { say "FAILED: the key did not change"; exit 1; }
cp "$keys" "$work/both.keys"
expect "1 old key was deleted" kubus secrets drop-old
kill_component store
expect "$(printf %s $later | base64)" kubus get secret db -o json
nothing_shown "after the change of keys"
kubus down >/dev/null
nothing_shown "at rest"

# With a wrong key the store reports it and doesn't start; with the right one it has all Secrets.
cp "$keys" "$work/right.keys"
rm "$keys"
if kubus up --wait 3 >/dev/null 2>&1; then say "FAILED: it came up without its key"; exit 1; fi
eventually 30 "is encrypted with key $new, which isn't configured" cat "$KUBUS_STATE/logs/store.log"
kubus down >/dev/null 2>&1 || true
cp "$work/right.keys" "$keys"
kubus up >/dev/null
expect "$(printf %s $later | base64)" kubus get secret db -o json
say "ok"
