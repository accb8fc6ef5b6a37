#!/usr/bin/env bash
# Visitors get answers at their address and at the API's without a majority, also after a boot, and lose no request when a machine leaves.
[[ $EUID == 0 ]] && command -v keepalived >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
source "$here/web.sh"
source "$here/site.sh"
declare -A address_of=([a]=10.77.0.1 [b]=10.77.0.2 [c]=10.77.0.3 [n]=10.77.0.4)
health() { on user curl -s -m 5 -o /dev/null -w '%{http_code}' "http://$1/.kubus/health"; }
set_front() { on a kubus patch clustersettings cluster --type merge -p "{\"spec\": {\"ingressAddress\": \"$1\"}}"; }
keepalived_on() { cat "$work/$1/ingress/visitors/keepalived.pid"; }

make_plane
refuse "--ingress-address belongs to this machine" on a kubus up --address 10.77.0.1 --ingress-address 10.77.0.1
start_plane --ingress-address $front
start_site a b c n
eventually 60 "[a b c n]" answers http://$front
eventually 10 holder one_holder $front a b c n
eventually 10 "[$front]" on a kubus get ingress web -o 'jsonpath=[{.status.loadBalancer.ingress[*].ip}]'
expect "one machine holds $front" cat <(on a kubus doctor)
refuse "belongs to node/n" set_front 10.77.0.4
refuse "belongs to the API" set_front $api
for taken in 10.77.0.4 $api; do
  refuse "the Ingresses that are served there" on a kubus patch service web -p "{\"spec\": {\"externalIPs\": [\"$taken\"]}}"
done
refuse "is the --ingress-address" on a kubus member api-address $front

step "the address stays while the agent restarts"
first=$(holder $front a b c n)
before=$(keepalived_on "$first")
KUBUS_STATE=$work/$first kill_component ingress
equal "[a b c n]" answers http://$front -m 10

step "a machine that leaves hands it over without a failed request"
equal 200 health "${address_of[$first]}"
start_load user http://$front/
eventually 10 "[a b c n]" answers http://$front
equal "$before" keepalived_on "$first"
mkfifo "$work/shutdown"
# shellcheck disable=SC2016
on "$first" sh -c 'kubus-ingress --leave --state "$KUBUS_STATE/ingress" && cat "$0"' "$work/shutdown" &
eventually 40 "[]" holders $front "$first"
eventually 10 holder one_holder $front a b c n
eventually 10 "[a b c n]" answers http://$front
stop_load
expect ", 0 failed" echo "$verdict"
equal 503 health "${address_of[$first]}"
: >"$work/shutdown"
eventually 10 200 health "${address_of[$first]}"

step "a machine whose haproxy hangs gives it up"
second=$(holder $front a b c n)
mapfile -t stalled < <(processes_of "$second" | xargs ps -o pid=,comm= -p | awk '$2 == "haproxy" { print $1 }')
kill -STOP "${stalled[@]}"
eventually 30 "[]" holders $front "$second"
kill -CONT "${stalled[@]}"
eventually 20 "[a b c n]" answers http://$front

step "two members die"
last=$(other "$(leader a)" "$(holder $front a b c n)")
dead=("$(other "$last")" "$(other "$last" "$(other "$last")")")
for host in "${dead[@]}"; do power_off "$host"; done
eventually 20 "[$last n]" answers http://$front
eventually 20 "[$last n]" answers http://$api
eventually 20 "Its present state is unknown" on "$last" kubus why ingress/web
on "$last" kubus doctor >"$work/doctor" 2>&1 || true
expect "the store has no majority" grep -m 1 PROBLEM "$work/doctor"
lacks "one's firewall" cat "$work/doctor"

step "the last member dies and boots, and the node serves meanwhile"
power_off "$last"
eventually 20 "[n]" answers http://$front
power_off n
power_on "$last"
on "$last" kubus up --wait 0 >/dev/null
eventually 60 200 health $front
eventually 20 200 health $api
# Without this socket, haproxy 2.6 takes a whole processor.
expect requests.sock on "$last" ss -xlH

step "the API's address returns to the leader"
for host in "${dead[@]}"; do
  power_on "$host"
  on "$host" kubus up --wait 0 >/dev/null
done
leader_holds() { [[ $(holders $api a b c) == "[$(leader a)]" ]] && echo yes; }
eventually 60 yes leader_holds
equal "[$last]" holders $front a b c

step "the node that is still off gets no requests, long before it is NotReady"
eventually 15 "[a b c]" answers http://$front

step "the address can be changed, and goes with kubus down"
make_host n
connect n eth0 lan 10.77.0.4/24
on n kubus up >/dev/null
eventually 30 patched set_front 10.77.0.102
eventually 60 "[a b c n]" answers http://10.77.0.102
eventually 10 "[]" holders $front a b c n
eventually 10 "" keepalived_on n
before=$(keepalived_on n)
on n kubus down --force >/dev/null
refuse "" grep -a keepalived.conf "/proc/$before/cmdline"
equal "[]" holders 10.77.0.102 n
on n kubus up >/dev/null
