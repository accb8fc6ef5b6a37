#!/usr/bin/env bash
# What a later `compose up` keeps, starts and restarts, and that a slow one is one command for an undo. Needs root.
web=${KUBUS_BIN:?}/../images/web.tar
[[ $EUID == 0 && -e $web ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network
start_node --name updates
kubus image import "$web" >/dev/null
mkdir "$work/shop"
cd "$work/shop"
up() { kubus compose up --timeout 60 "$@"; }
# value OBJECT PATH
value() { kubus get "$1" -n shop -o "jsonpath={$2}"; }
cat >compose.yaml <<'YAML'
x-server: &server {image: kubus.local/web:1, command: [-c, 'echo hello >/tmp/index.html; exec httpd -f -p 80 -h /tmp'], init: true}
services:
  fixed: {<<: *server, expose: [80], environment: [FIXED], volumes: [./data:/data]}
  moving: {<<: *server, environment: [MOVING]}
  proxy: {<<: *server, depends_on: [fixed, moving]}
  vpn: {<<: *server, healthcheck: {test: 'nc 127.0.0.1 $PORT </dev/null'}}
  guest:
    <<: *server
    network_mode: service:vpn
    depends_on: {vpn: {condition: service_healthy}}
    command: [-c, 'busybox wget -qO- http://127.0.0.1/; sleep 1000']
YAML
echo PORT=80 >.env

say "a folder ties its service to this machine, and a guest shares a network"
expect "data doesn't exist" up
expect "$(kubus get nodes -o 'jsonpath={.items[0].metadata.name}')" value deployment/fixed .spec.template.spec.affinity
eventually 20 "guest | hello" kubus compose logs guest
refuse "runs in the Pod of vpn" kubus compose down guest

say "a stopped service starts, and a Service with copied labels stays"
kubus scale deployment/fixed -n shop --replicas 0 >/dev/null
kubus apply -n shop -f - >/dev/null <<<'{apiVersion: v1, kind: Service, spec: {ports: [{port: 80}]},
  metadata: {name: page, labels: {kubus.io/compose-project: shop, kubus.io/compose-service: fixed}}}'
lacks deleted up
equal 1 value deployment/fixed .status.readyReplicas
lacks configured up

say "a proxy is restarted only if its backend gets another address"
address=$(value service/fixed .spec.clusterIP)
export FIXED=1
lacks restarted up
eventually 20 hello kubus exec -n shop deployment/proxy -- busybox wget -qO- "http://$address/"
MOVING=1 expect "proxy restarted, because moving has changed" up

say "up names a Problem while it waits"
echo 'services: {typo: {image: kubus.local/absent:1, pull_policy: never}}' >typo.yaml
"$bin/kubus" compose up -f typo.yaml -p typo >typo.out 2>&1 &
waiting=$!

say "an undo reverts both sides of a long wait"
cat >slow.yaml <<'YAML'
services:
  migrate: {image: kubus.local/web:1, command: [-c, sleep 11]}
  moving: {depends_on: {migrate: {condition: service_completed_successfully}}}
YAML
MOVING=2 expect "moving configured" up -f compose.yaml -f slow.yaml moving
kubus undo last -n shop --yes >/dev/null
MOVING=1 lacks configured up
eventually_gone 20 kubus get job migrate -n shop
eventually 30 absent cat typo.out
kill "$waiting"
kubus compose down -f typo.yaml -p typo >/dev/null
expect "it contains service/page" kubus compose down
say "passed"
