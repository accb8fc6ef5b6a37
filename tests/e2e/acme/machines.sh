#!/usr/bin/env bash
# Four Ingress nodes answer challenges. The leading machine fails during an order, and another one finishes it.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/pebble.sh"
source "$(dirname "$0")/sites.sh"
source "$(dirname "$0")/../machines/lab.sh"
source "$(dirname "$0")/../machines/plane.sh"

make_plane
point shop.example.test 10.77.0.{1,2,3,4}
point blog.example.test 10.77.0.4
pebble_host=user start_pebble 10.77.0.5
start_plane "${acme_options[@]}"
# serves NAME HOST: verifies the certificate at that machine.
serves() {
  on user curl -sS --noproxy '*' --max-time 3 --cacert "$pebble_root" -o /dev/null -w '%{http_code}' \
    --resolve "$1.example.test:443:10.77.0.$(tr abcn 1234 <<<"$2")" "https://$1.example.test/"
}

step "a name with the addresses of all nodes"
expect created on a kubus apply -f - < <(site shop)
for host in a b c n; do eventually 60 503 serves shop $host; done

step "the leader fails while lego waits for the CA"
lost=$(on a kubus get lease kubus-acme -n kube-system -o json | jq -r '.spec.holderIdentity | sub(".*@"; "")')
cut_cable user eth0 lan
expect created on a kubus apply -f - < <(site blog)
eventually 30 "orders a certificate for blog" cat "$work/$lost/logs/acme.log"
power_off "$lost"
plug_cable user eth0 lan
for host in n "$(other "$lost")"; do eventually 90 503 serves blog "$host"; done
equal 503 serves shop n
equal 2 pebble_orders
equal 1 grep -c "accounts in memory" "$pebble_dir/log"
power_on "$lost"
step "passed"
