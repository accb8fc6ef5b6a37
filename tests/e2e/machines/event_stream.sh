#!/usr/bin/env bash
# A durable consumer on another machine gets each revision once and in order, while the control plane grows to three machines and loses one.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

revision_of() { on "$1" kubus get configmap "$2" -o json | jq -r .metadata.resourceVersion; }
# write HOST NAME: creates a ConfigMap, and waits until the consumer has it.
write() {
  eventually 30 "configmap/$2" on "$1" kubus apply -f "$(manifest "$2")"
  eventually 60 "" grep -q "^$(revision_of "$1" "$2") " "$work/seen.txt"
}
manifest() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1}}" >"$work/$1.yaml" && echo "$work/$1.yaml"; }
copies() { on "$1" kubus stream status | grep -c "revisions 1 to.*${2:-}"; }

make_lan a b c user
on a kubus up --address 10.77.0.1 --stream-events >/dev/null
on a kubus token create >/dev/null
on a kubus user create shipper --may 'stream:*' --out "$work/created.json" >/dev/null
jq '.servers = [range(1; 4) | "tls://10.77.0.\(.):4223"]' "$work/created.json" >"$work/shipper.json"
on user python3 "$here/../consumer.py" "$work/shipper.json" "$work/stop" >"$work/seen.txt" 2>"$work/consumer.log" &
consumer=$!
step "one machine"
write a alone

step "joining machines make a copy"
read -ra join_plane < <(on a kubus token create --control-plane)
for host in b c; do expect "member     votes" on $host "${join_plane[@]}"; done
eventually 30 3 copies c
write b replicated
expect "on a: revisions 1 to" on b kubus stream status

step "the consumer's machine fails"
lost=$(on b kubus stream status | sed -n 's/.* on \(.\): .* 1 durable consumers/\1/p' | sed -n 1p)
alive=$(other "$lost")
power_off "$lost"
write "$alive" after-loss
revision_of "$alive" after-loss >"$work/stop.new"
mv "$work/stop.new" "$work/stop"
wait "$consumer"
diff /dev/null <(awk '$1 != "repeats" && ($1 != NR || $2 != NR)' "$work/seen.txt")

step "a machine that was away adopts the setting, and the deletion before it"
expect disabled on "$alive" kubus stream disable --delete
on "$alive" kubus stream enable --max-bytes 100000000 >"$work/enabled" &
enabling=$!
eventually 30 true jq .streamEvents "$work/$alive/config.json"
power_on "$lost"
on "$lost" kubus up >/dev/null
wait "$enabling"
for host in a b c; do
  eventually 30 100000000 jq .streamMaxBytes "$work/$host/config.json"
  eventually 30 "" test ! -e "$work/$host/bus/stream"
done
eventually 30 3 copies "$alive"
eventually 30 3 copies "$alive" ", 0 durable consumers"
expect rebuilt on "$alive" kubus stream rebuild
eventually 30 3 copies "$alive"
say ok
