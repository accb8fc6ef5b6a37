#!/usr/bin/env bash
# Rotations with machines that are off, that join meanwhile, or that don't take part, and with an interrupted command.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

readiness() { on a kubus get node "$1" -o json | jq -r '.status.conditions[] | select(.type == "Ready").status'; }
switch_off() {
  on "$1" kubus down --force >/dev/null
  eventually 60 Unknown readiness "$1"
}
# follows HOST: it has the CAs of a, and a certificate of the one that signs.
follows() {
  cmp "$work"/{a,"$1"}/pki/ca.crt && openssl verify -CAfile <(openssl x509 -in "$work/a/pki/ca.crt") "$work/$1/pki/node.crt"
}

make_lan a b c n m
on a kubus up --address 10.77.0.1 >/dev/null
step "one machine"
refuse "there is no old CA" on a kubus rotate drop-old ca --yes
refuse "usage" on a kubus rotate drop-old
expect "still accepted" on a kubus rotate ca
read -ra join_node < <(on a kubus token create)
expect "n is Ready" on n "${join_node[@]}"
eventually 20 OK follows n
expect "is dropped" on a kubus rotate drop-old ca --yes
expect OK follows n
on a kubus image import "$bin/../images/web.tar" >/dev/null
on a kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {nodeName: "n",
  containers: [{name: web, image: "kubus.local/web:1", args: [-c, "echo started; sleep 600"]}]}}'
eventually 60 started on a kubus logs web
read -ra join_node < <(on a kubus token create)
expect "m is Ready" on m "${join_node[@]}"

step "a node that doesn't take part"
cp "$work/a/pki/ca.crt" "$work/first.crt"
kill -STOP "$(pid_on n machine)"
refuse "no key was changed: node n doesn't confirm" on a kubus rotate ca --timeout 3s
kill -CONT "$(pid_on n machine)"
cmp "$work/a/pki/ca.crt" "$work/first.crt"

step "the command is interrupted, and nodes are off"
switch_off m
# shellcheck disable=SC2016
on a sh -c 'echo $$ >"$0"; exec kubus rotate ca' "$work/pid" >/dev/null 2>&1 &
eventually 30 rotation-ca.json ls "$work/a/pki"
kill -KILL "$(<"$work/pid")"
wait $! || true
expect "\`kubus rotate ca\` continues" on a kubus status
refuse "run \`kubus rotate ca\` first" on a kubus rotate drop-old ca --yes
on a kubus up --restart >/dev/null
eventually 30 True readiness n
expect "catch up when they return: m" on a kubus rotate ca
expect "m is Ready" on m kubus up
eventually 20 OK follows m

step "members join during the overlap"
read -ra join_plane < <(on a kubus token create --control-plane --api-address $api)
for host in b c; do expect "member     votes" on $host "${join_plane[@]}"; done
expect OK follows c
on c kubus down --force >/dev/null
refuse "no key was changed: c doesn't answer" on b kubus rotate drop-old ca --yes --timeout 3s
on c kubus up >/dev/null

expect "is dropped" on b kubus rotate drop-old ca --yes

step "a member has another key of service accounts"
findings() { on a kubus doctor || true; }
openssl x509 -in "$work/c/pki/ca.crt" -noout -pubkey >"$work/c/pki/sa.pub"
eventually 60 "copy pki/sa.key and pki/sa.pub" findings
refuse "c has another key" on a kubus rotate service-account-key
cp "$work"/{a,c}/pki/sa.pub

step "the CA of routes is replaced by hand, as the manual says"
cp "$work/c/pki/route.crt" "$work/former-route.crt"
rm "$work"/a/pki/routes-ca.{crt,key}
on a kubus up --restart --wait 0 >/dev/null
for host in b c; do
  cp "$work"/a/pki/routes-ca.{crt,key} "$work/$host/pki"
  on $host kubus up --restart --wait 0 >/dev/null
done
for host in a b c; do
  expect OK openssl verify -CAfile "$work/a/pki/routes-ca.crt" "$work/$host/pki/route.crt"
  eventually 60 2 followers $host
done
refuse "verification failed" openssl verify -CAfile "$work/a/pki/routes-ca.crt" "$work/former-route.crt"

step "two commands at once"
switch_off m
on b kubus rotate ca >"$work/b.rotate" 2>&1 &
on c kubus rotate ca >"$work/c.rotate" 2>&1 || true
wait $! || true
lacks "the store doesn't update" cat "$work"/{b,c}.rotate
# It continues on a machine that has the key which came furthest.
continue_rotation() { on a kubus rotate ca || on b kubus rotate ca || on c kubus rotate ca; }
expect "still accepted" continue_rotation
for host in b c n; do expect OK follows $host; done

step "a node misses a whole rotation, and its first server is off"
expect "  m" on b kubus rotate drop-old ca --yes
refuse "Copy pki/ca.crt" on m kubus up
on a kubus down --force >/dev/null
refuse "Copy pki/ca.crt" on m kubus status
on a kubus up >/dev/null
cp "$work/a/pki/ca.crt" "$work/m/pki"
eventually 30 True readiness m
eventually 30 OK follows m
say "ok"
