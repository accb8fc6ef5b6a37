#!/usr/bin/env bash
# In a large cluster a machine joins with tickets, and no bus server reloads.
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
((EUID == 0)) || exit 77

make_lan a b c
on a kubus up --address 10.77.0.1 --no-node >/dev/null
read -ra join < <(on a kubus token create)
request=$(openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /dev/null -subj /CN=any 2>/dev/null)
for number in {101..116}; do
  jq -n --arg n "$number" --arg request "$request" '{apiVersion: "kubus.io/v1", kind: "NodeCredential", metadata: {name: "m\($n)"},
    spec: {address: "10.77.0.\($n)", passwordHash: "$2b$04$KBCwKxOzLha2MUDgW0PjXe/hE/UCO9qF89dOydoHjSwxcHev5LRn.", $request}}'
  echo ---
done | on a kubus apply -f - >/dev/null
listed=$work/a/bus/nodes.conf
eventually 20 kubelet:m116 cat "$listed"
# connections HOST PORT: how many that machine has to the control plane's port.
connections() { say "<$(on a ss -Htn state established sport "$2" dst "$1" | wc -l)>"; }

say "a machine that can't reach the port for tickets is listed instead"
on c nft -f - <<<'table ip wall { chain out { type filter hook output priority 0; tcp dport 4227 reject with tcp reset; }; }'
on c "${join[@]}" --ingress off >/dev/null
expect kubelet:c cat "$listed"
expect "node c isn't on the bus" cat "$work/a/logs/users.log"

say "a join changes nothing for the others"
before=$(cat "$work"/a/bus/*.{conf,json})
# However slowly b starts, its Node is there before it counts as absent.
(
  eventually 120 10.77.0.2 on a kubus get nodecredential b -o json
  on a kubus apply -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "b"}}' >/dev/null
) &
early=$!
on b "${join[@]}" --ingress off >/dev/null
wait "$early"
equal "$before" cat "$work"/a/bus/*.{conf,json}
eventually 10 "<0>" connections 10.77.0.2 4223
lacks bus-tickets on a kubus get nodecredential b -o json
on a "${ACCESS_PROBE:?}" "$work/a/credentials/admin.json" b "$work/b/credentials/dns:b.json"

say "a dry run gets none, and no certificate"
on a kubus get nodecredential b -o json | sed 's/:b\\"/:d\\"/g' |
  jq '{apiVersion, kind, metadata: {name: "d", annotations: .metadata.annotations}, spec: (.spec | .address = "10.77.0.4")}' >"$work/d.json"
create() {
  on a curl -sS --cacert "$work/a/pki/ca.crt" -H "Authorization: Bearer ${join[4]}" --json "@$work/d.json" "https://${join[2]}/apis/kubus.io/v1/nodecredentials$1" |
    jq -c '(.metadata.annotations | keys | map(select(startswith("kubus.io/bus-")))) + [.status.certificate != null]'
}
equal '["kubus.io/bus-keys",false]' create '?dryRun=All'
equal '["kubus.io/bus-keys","kubus.io/bus-tickets",true]' create ''

say "a removal ends the tickets"
lacks "<0>" connections 10.77.0.2 4227
on a kubus node remove b --lost >/dev/null
eventually 10 "<0>" connections 10.77.0.2 4227
on b "${join[@]}" --ingress off >/dev/null

say "the keys name the history, and end with a change of the permissions"
expect history on a kubus get nodecredential d -o json
on a kubus get nodecredential d -o json | jq '.spec.ingress = true' | on a kubus apply -f - >/dev/null
equal null jq '.metadata.annotations["kubus.io/bus-keys"]' <(on a kubus get nodecredential d -o json)

say "after a restart the machines are listed, and no ticket counts"
on a kubus down >/dev/null
expect kubelet:b cat "$work/a/bus/nodes.json"
on a kubus up >/dev/null
eventually_gone 20 on a bash -c 'exec 3<>/dev/tcp/10.77.0.1/4227'
eventually 20 "<6>" connections 10.77.0.2 4223
