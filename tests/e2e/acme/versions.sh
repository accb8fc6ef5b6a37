#!/usr/bin/env bash
# lego 4 and lego 5 use each other's accounts. lego 5 registers again at a CA that has lost the account.
[[ $EUID == 0 ]] && command -v lego5 >/dev/null || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/pebble.sh"
source "$(dirname "$0")/sites.sh"

node=192.0.2.10
for name in one two three four; do point $name.example.test $node; done
# order PROGRAM SITE
order() {
  use_lego "$1"
  expect created kubus apply -f - < <(site "$2")
  eventually 60 503 status_of "https://$2.example.test/"
}
account() { kubus get secrets -n kube-system -l kubus.io/acme=account -o 'jsonpath={.items[*].data.tls\.key}'; }
accounts() { grep -c 'accounts in memory' "$pebble_dir/log"; }
start_pebble $node
start_node --ingress on "${acme_options[@]}"

step "lego 5 keeps the account of lego 4"
order lego one
first=$(account)
order lego5 two
equal "$first" account
equal 1 accounts

step "lego 5 registers an account, which lego 4 uses after a restart"
stop_pebble
start_pebble $node
order lego5 three
lacks "$first" account
kill_component acme
order lego four
equal 2 accounts
equal 4 pebble_orders
step "passed"
