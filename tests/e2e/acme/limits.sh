#!/usr/bin/env bash
# Without the check of names: a failed validation and a rate limit, whose waits outlast a restart. Tokens of other clients pass.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/pebble.sh"
source "$(dirname "$0")/sites.sh"

node=192.0.2.10
start_pebble $node
start_node --ingress on "${acme_options[@]}" --acme-check off

step "during an order, only its own challenges are answered"
kill -STOP "$pebble_pid"
trap 'kill -CONT "$pebble_pid"; false || cleanup' EXIT # a stopped process ignores SIGTERM
challenges=/.well-known/acme-challenge
expect created kubus apply -f - < <(site solver lost.example.test | sed "/tls:/d; s/\"true\"/\"false\"/; s|path: /,|path: $challenges/theirs,|"; site lost)
eventually 20 200 status_of -H "Host: lost.example.test" "http://$node$challenges/ours"
equal 503 status_of -H "Host: lost.example.test" "http://$node$challenges/theirs"
equal 404 status_of -H "Host: other.example.test" "http://$node$challenges/ours"
expect "Its certificate hasn't come" why_of kubus why ingress/lost
kill -CONT "$pebble_pid"
trap cleanup EXIT

step "the CA can't validate a name"
eventually 30 "the CA reports" why_of kubus why ingress/lost
kubus why ingress/lost || true
stop_pebble

step "a rate limit"
"$(dirname "$0")/limited_ca.py" $node 14000 "$pebble_dir"/api.{crt,key} >"$work/refusals" 2>/dev/null &
eventually 30 newOrder curl -sS --noproxy '*' --cacert "$pebble_dir/api.crt" "https://$node:14000/dir"
expect created kubus apply -f - < <(site shop)
failure() { kubus get ingress "$1" -o 'jsonpath={.metadata.annotations.kubus\.io/acme-failure}'; }
eventually 20 "too many accounts" failure shop
reported=$(failure shop)
minutes=$((($(date -d "${reported##* }" +%s) - $(date +%s)) / 60))
step "the next attempt is in $minutes minutes"
((minutes >= 119))
expect deleted kubus delete ingress shop
kill_component acme
expect created kubus apply -f - < <(site shop; site next)
eventually 20 "$reported" failure shop
eventually 30 "the CA has requested a pause" failure next
equal refused cat "$work/refusals"
step "passed"
