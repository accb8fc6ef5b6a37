#!/usr/bin/env bash
# Certificates from Pebble for an Ingress and a Gateway. Deleted Secrets, an undo, a restart and a restore order nothing again.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/pebble.sh"
source "$(dirname "$0")/sites.sh"

node=192.0.2.10
for name in shop door own; do point $name.example.test $node; done
start_pebble $node
refuse "--acme-email needs --acme-agree" kubus up --acme-email ops@example.test --acme-directory "https://$node:14000/dir"
start_node --ingress on
expect edit kubus user create ann --role edit -n default --kubeconfig "$work/ann.yaml"

step "without ACME nothing runs for it, and why says so"
secret() { expect created kubus apply -f - <<<"{apiVersion: v1, kind: Secret, metadata: {name: $1}, $2}"; }
secret users "stringData: {auth: 'ann:$(openssl passwd -apr1 secret)'}"
site shop "" "nginx.ingress.kubernetes.io/auth-type: basic, nginx.ingress.kubernetes.io/auth-secret: users" >"$work/shop.yaml"
expect created as ann apply -f "$work/shop.yaml"
eventually 15 "because ACME is off" why_of as ann why ingress/shop
equal "" pid_of acme
lacks acme kubus get leases,secrets -A

step "the settings switch it on; the host has a redirect and a password"
refuse spec.acmeDomains kubus patch clustersettings cluster --type merge -p '{"spec": {"acmeDomains": ["*.example.test"]}}'
expect patched kubus patch clustersettings cluster --type merge -p "$(jq -n --rawfile ca "$pebble_dir/api.crt" --arg url "https://$node:14000/dir" \
  '{spec: {acmeEmail: "ops@example.test", acmeAgree: true, acmeDomains: ["example.test"], acmeDirectory: $url, acmeCA: $ca}}')"
eventually 40 401 status_of https://shop.example.test/
eventually 30 308 status_of http://shop.example.test/.well-known/acme-challenge/of-another-client

step "a plan names a host that would be lost"
expect "shop.example.test would no longer be served by ingress/shop" why_of kubus plan delete ingress/shop
expect "shop.example.test would no longer be served" why_of kubus plan -f - < <(site shop new.example.test)

step "a Gateway, and a Secret that Kubus hasn't created"
secret own-tls "type: kubernetes.io/tls, data: {tls.crt: $(base64 -w0 "$pebble_dir/api.crt"), tls.key: $(base64 -w0 "$pebble_dir/api.key")}"
own=$(kubus get secret own-tls -o json)
expect "No Problem would open" kubus plan -f - < <(site planned; gateway_site door)
expect created kubus apply -f - < <(site own; gateway_site door)
eventually 40 503 status_of https://door.example.test/
expect SecretKept kubus describe ingress own
equal "$own" kubus get secret own-tls -o json

step "a certificate is nobody's change"
expect door kubus undo last --yes
eventually_gone 5 kubus get gateway door
expect door-tls kubus get secrets

step "a deleted Secret returns"
certificate() { kubus get secret shop-tls -o 'jsonpath={.data.tls\.crt}'; }
first=$(certificate)
expect deleted as ann delete secret shop-tls
eventually 10 "$first" certificate

step "another namespace doesn't get the host"
expect created kubus apply -f - <<<'{apiVersion: v1, kind: Namespace, metadata: {name: other}}'
refuse "belongs to the namespace default" kubus apply -n other -f - < <(site shop)
expect patched kubus patch clustersettings cluster --type merge -p '{"spec": {"exclusiveHosts": false}}'
expect created kubus apply -n other -f - < <(site shop)
eventually 10 "another namespace serves shop.example.test" why_of kubus why ingress/shop -n other
lacks shop-tls kubus get secrets -n other
lacks acme-failure kubus get ingress shop -o yaml
site login shop.example.test | sed '/tls:/d; s|kubus.io/acme: "true", ||; s|path: /,|path: /login,|' >"$work/login.yaml"
expect "has reserved it" why_of kubus plan -n other -f "$work/login.yaml"
expect created kubus apply -n other -f "$work/login.yaml"
eventually 15 "has reserved it" why_of kubus why ingress/login -n other
equal 401 status_of https://shop.example.test/login

step "a restart and a restore"
kill_component acme
expect records kubus backup "$work/backup.kubus"
kubus down >/dev/null
kubus restore "$work/backup.kubus" --replace >/dev/null
kubus up >/dev/null
expect deleted kubus delete secret shop-tls
eventually 30 "$first" certificate
rests # until then, haproxy may not have loaded the deletion yet
eventually 30 401 status_of https://shop.example.test/
equal 401 status_of https://shop.example.test/login
equal 2 pebble_orders
step "passed"
