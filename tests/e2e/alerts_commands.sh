#!/usr/bin/env bash
# Commands that work and planned reboots send no alarm to a chat, while a program gets each Problem. Needs root.
web=${KUBUS_BIN:?}/../images/web.tar
[[ $EUID == 0 && -e $web ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network
host=192.0.2.20
ip address add $host/32 dev outside
listeners() { ss -Hltn "src $host" | wc -l; }
touch "$work/chat" "$work/program"
python3 "$(dirname "$0")/http_sink.py" 9000 "$work/chat" --address $host &
python3 "$(dirname "$0")/http_sink.py" 9001 "$work/program" --address $host &
eventually 30 2 listeners
start_node --allow-subscription-addresses $host/32
kubus image import "$web" >/dev/null
kubus subscribe problems -A --slack http://$host:9000/ --name chat >/dev/null
kubus subscribe problems -A --webhook http://$host:9001/ &>/dev/null
mkdir "$work/shop"
cd "$work/shop"
cat >compose.yaml <<'YAML'
x-server: &server {image: kubus.local/web:1, restart: always, stop_grace_period: 1s}
services:
  db: {<<: *server, command: [-c, 'sleep 6; touch /tmp/ok; exec sleep 1000'], healthcheck: {test: test -e /tmp/ok, interval: 1s, start_period: 1m}}
  web: {<<: *server, expose: [80], command: [-c, 'exec httpd -f -p 80'], depends_on: {db: {condition: service_healthy}}}
YAML
problems() { kubus get problems,clusterproblems -A -o name | wc -l | sed 's/^/open: /'; }
serves() { eventually 60 "1 1" kubus get deployments -n shop -o 'jsonpath={.items[*].status.readyReplicas}'; }

say "a Service waits for its workload, whose database starts slowly"
kubus compose up --timeout 60 >/dev/null
eventually 30 "Resolved: service/web in shop (NoBackends" cat "$work/program"

say "the machine is stopped twice, which is no crash loop"
for restarts in 1 2; do
  kubus down >/dev/null
  kubus up >/dev/null
  eventually 60 "$restarts $restarts" kubus get pods -n shop -o 'jsonpath={..restartCount}'
  serves
done
expect "planned " kubus get nodes -o 'jsonpath={..annotations.kubus\.io/absence}'
lacks Crashing cat "$work/program"
kubus compose down >/dev/null
eventually 30 "open: 0" problems

say "the first message is about a real fault, and the status has it for the next sender"
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Pod, metadata: {name: broken}, spec: {containers: [{name: c, image: "kubus.local/web:1", command: ["false"]}]}}'
eventually 60 broken cat "$work/chat"
equal 1 grep -c . "$work/chat"
eventually 30 Warning kubus get subscription chat -o 'jsonpath={.status.memory.incidents[*].reported}'
kubus delete pod broken >/dev/null
eventually 30 Deleted cat "$work/chat"
