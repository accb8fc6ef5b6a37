#!/usr/bin/env bash
# A name that points elsewhere, a closed port 80, a renewal, and one that keeps failing: Problems and the answers of `why`.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/pebble.sh"
source "$(dirname "$0")/sites.sh"

node=192.0.2.10 elsewhere=192.0.2.20
ip address add $elsewhere/24 dev outside
mkdir -p "$work/www/.well-known/acme-challenge/kubus-check" # the server answers with a redirect to this folder
python3 -m http.server --bind $elsewhere --directory "$work/www" 80 >"$work/www.log" 2>&1 &
point shop.example.test $node
point moved.example.test $elsewhere
start_pebble $node 42
# The sites have no Pods, so a Guard would report their test requests.
start_node --address $node --ingress on --test-requests off "${acme_options[@]}"
expect edit kubus user create ann --role edit -n default --kubeconfig "$work/ann.yaml"
explains() {
  eventually 60 "$2" why_of as ann why "$1"
  eventually 10 CertificateFailed as ann get problem "${1/\//.}"
  as ann why "$1" || true
}

step "a Guard keeps a change whose certificates haven't come"
nft 'add table ip wall; add chain ip wall in { type filter hook input priority -10; }'
nft "add rule ip wall in ip daddr $node tcp dport 80 reject with tcp reset"
expect stay timeout 30 "$bin/kubus" apply --guard 6s -f - < <(site shop; site moved; site far far.other.test; gateway_site door)
explains ingress/moved "moved.example.test points to $elsewhere, where another server answers on port 80 (status 301)"
explains ingress/shop "shop.example.test points to $node, whose port 80 is closed"
nft delete table ip wall
explains ingress/far "far.other.test isn't in the allowed domains"
explains gateway/door "DNS has no address for door.example.test"
expect "DNS has no address" why_of as ann why httproute/door
lacks kubus-check/ cat "$work/www.log"

step "the reports of failures don't stand in the way of an undo"
expect ingress/moved kubus undo last --yes
expect created as ann apply -f - < <(site shop)
eventually 30 503 status_of https://shop.example.test/
equal 1 pebble_orders
lacks acme-failure as ann get ingress shop -o yaml

step "a renewal"
serial() { openssl s_client -connect shop.example.test:443 </dev/null 2>/dev/null | openssl x509 -noout -serial; }
first=$(serial)
is_renewed() { [[ $(serial) != "$first" ]] && status_of https://shop.example.test/; }
eventually 60 503 is_renewed
equal 2 pebble_orders

step "a renewal that keeps failing"
stop_pebble
rm "$pebble_dir/api.crt" # the CA returns with a certificate that the cluster has no reason to trust
start_pebble $node 42
explains ingress/shop "Its certificate can't be renewed"
expect "can't reach the CA" why_of as ann why ingress/shop
expect deleted kubus delete ingress shop
step "passed"
