#!/usr/bin/env bash
# Members of 0.3.0 serve a site behind a NetworkPolicy at the API's address. One of them gets today's programs, and holds that address
# while the others are off. Then all are upgraded, and get an address for visitors. The upgrades restart no Pod.
# usage: KUBUS_BIN=… released_visitors.sh DIR     where tests/release/released/build has built 088b5a40
old=$(realpath "${1:?"usage: $0 DIR"}")/build
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
source "$here/web.sh"
source "$here/site.sh"
leader_holds() { [[ $(holders $api a b c) == "[$(leader a)]" ]] && echo yes; }
# without_harm ADDRESS COMMAND…: meanwhile no request to that address fails, and no container restarts.
without_harm() {
  local before
  before=$(web_servers a b c n)
  start_load user "http://$1/"
  "${@:2}"
  eventually 60 "[a b c n]" answers "http://$1"
  stop_load
  expect ", 0 failed" echo "$verdict"
  diff <(echo "$before") <(web_servers a b c n)
}

make_plane
for host in a b c n; do bin=$old/bin install_on $host; done
start_plane --ingress-on-all-addresses on
start_site a b c n
on a kubus apply -f - >/dev/null <<'YAML'
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {},
 ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {app.kubernetes.io/name: kubus-ingress}}}]}]}}
YAML
eventually 60 "[a b c n]" answers http://$api

new=$(other "$(leader a)")
step "the follower $new gets today's programs"
install_on "$new"
without_harm $api on "$new" kubus up --restart
equal yes leader_holds
lab_rests

step "the members of 0.3.0 die, and return"
dead=("$(other "$new")" "$(other "$new" "$(other "$new")")")
for host in "${dead[@]}"; do power_off "$host"; done
eventually 30 "[$new n]" answers http://$api
for host in "${dead[@]}"; do
  power_on "$host"
  on "$host" kubus up --wait 0 >/dev/null
done
eventually 60 yes leader_holds
eventually 120 "[a b c n]" answers http://$api
eventually 60 2 followers "$new"

step "all are upgraded, and get an address for visitors"
without_harm 10.77.0.4 on "$new" kubus upgrade
without_harm 10.77.0.4 on a kubus up --restart --ingress-address $front --move-pods-at-shutdown on
eventually 60 "[a b c n]" answers http://$front
step ok
