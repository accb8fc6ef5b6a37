#!/usr/bin/env bash
# Three Pods behind a Service with containerd and nftables: a rolling update without failed requests, a bad image that stalls, a
# rollback, scaling, and components killed meanwhile. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

here=$(cd "$(dirname "$0")" && pwd)
kubus up --node e2e-node --api-port 0 --bus-port 0 --pod-cidr 10.213.0.0/16 >"$work/up.txt"
kubus image import "$bin/../images/web.tar" >/dev/null
# field RESOURCE PATH-PATTERN: the first value of that JSON field.
field() { kubus get "$1" -o json | sed -n "s/.*\"$2\": \"\{0,1\}\([^\",]*\).*/\1/p" | head -n 1; }
wait_for() {
  local text=$1
  shift
  for _ in $(seq 400); do
    grep -qF -- "$text" <<<"$("$@" 2>&1)" && return
    pause 0.05
  done
  say "FAILED: $* does not come to say \"$text\" but: $("$@" 2>&1)"
  exit 1
}
answers() { curl -s --max-time 3 "$1"; }

say "three Pods serve behind one address"
# With another PGDATA, PostgreSQL would not start on the volumes that this example created in 0.3.0.
PASSWORD=x expect /var/lib/postgresql/data/files kubus compose config -f "$here/../../compose/examples/notes/compose.yaml"
kubus apply -f "$here/../../compose/examples/shop.yaml" >/dev/null
expect "successfully rolled out" kubus rollout status deployment/shop --timeout 60
ip=$(field service/shop clusterIP)
address=$(sed -n 's/.*"address":"\([^"]*\)".*/\1/p' "$KUBUS_STATE/config.json")
wait_for "hello from shop-" answers "http://$ip/index.html"
[[ $address == 127.* ]] || wait_for "hello from shop-" answers "http://$address:30080/index.html"
pod=$(kubus get pods -o name | head -n 1)
from_pod() { kubus exec "${pod#pod/}" -- /bin/sh -c "printf 'GET /index.html HTTP/1.0\r\n\r\n' | nc -w 3 $ip 80"; }
for _ in 1 2 3 4 5 6; do expect "hello from shop-" from_pod; done

say "a rolling update under load fails no request"
coproc load { "$here/http_load.py" "http://$ip/index.html" >"$work/load"; }
# shellcheck disable=SC2154 # coproc sets load_PID
load_in=${load[1]} load_pid=$load_PID
sed 's/value: hello/value: welcome/' "$here/../../compose/examples/shop.yaml" | kubus apply -f - >/dev/null
expect "successfully rolled out" kubus rollout status deployment/shop --timeout 90
wait_for "welcome from shop-" answers "http://$ip/index.html"

say "a bad image stalls the rollout and stops no working Pod"
sed 's#image: kubus.local/web:1#image: kubus.local/nothing:1#' "$here/../../compose/examples/shop.yaml" | kubus apply -f - >/dev/null
wait_for ErrImageNeverPull kubus get pods
expect "3/3" kubus get deployment shop
for component in controllers proxy store nats-server kubelet; do kill_component "$component"; done

say "a rollback"
expect "rolled back to revision 2" kubus rollout undo deployment/shop
expect "successfully rolled out" kubus rollout status deployment/shop --timeout 60
expect "welcome from shop-" answers "http://$ip/index.html"

say "the proxy changes between iptables and nftables, and still no request fails"
table=kubus-default-$(tr '\0' ' ' <"/proc/$(pid_of proxy)/cmdline" | sed 's/.* --id \([^ ]*\).*/\1/')
kubus up --restart --proxy-mode iptables >/dev/null
eventually_gone 20 nft list chain ip "$table" services
expect "welcome from shop-" answers "http://127.0.0.1:30080/index.html"
kubus up --restart --proxy-mode nftables >/dev/null
eventually 20 "chain services" nft list chain ip "$table" services
expect "welcome from shop-" answers "http://127.0.0.1:30080/index.html"
exec {load_in}>&-
wait "$load_pid"
verdict=$(<"$work/load")
say "load: $verdict"
grep -q ", 0 failed$" <<<"$verdict" || { say "FAILED: requests failed"; exit 1; }

say "scaling, and a Service without endpoints"
kubus scale deployment/shop --replicas 1 >/dev/null
wait_for "1/1" kubus get deployment shop
kubus scale deployment/shop --replicas 0 >/dev/null
wait_for "0/0" kubus get deployment shop
refused() { curl -s --max-time 3 "http://$ip/index.html" || echo "ended with $?"; }
wait_for "ended with 7" refused # at once, not after a while

say "the node refuses connections to ports that the Service doesn't have"
closed() { curl -s --max-time 3 "http://$ip:81/" || echo "ended with $?"; }
expect "ended with 7" closed

say "deleted nftables rules are restored"
kubus scale deployment/shop --replicas 1 >/dev/null
wait_for "welcome from shop-" answers "http://$ip/index.html"
eventually 20 "add table ip " head -n 1 "$KUBUS_STATE/proxy/rules.nft"
table=$(sed -n '1s/add table ip //p' "$KUBUS_STATE/proxy/rules.nft")
nft delete table ip "$table"
wait_for "welcome from shop-" answers "http://$ip/index.html"

say "down removes all rules"
table=$(sed -n '1s/^add table //p' "$KUBUS_STATE/proxy/rules.nft")
grep -qx "table $table" <(nft list tables) || { say "FAILED: there is no table $table"; exit 1; }
kubus down --force >/dev/null
lacks "table $table" nft list tables
say passed
