#!/usr/bin/env bash
# Compose projects on a real node: an update never has two writers, and `down` deletes only what the project created. Needs root.
web=${KUBUS_BIN:?}/../images/web.tar
[[ $EUID == 0 && -e $web ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network
start_node --name compose
kubus image import "$web" >/dev/null
mkdir "$work/shop"
cd "$work/shop"
up() { kubus compose up --timeout 90 "$@"; }
# claim NAME
claim() {
  kubus apply -n shop -f - >/dev/null <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"
}

say "the old container stops first, also if the service gets another kind of workload"
cat >compose.yaml <<'YAML'
services:
  db:
    image: kubus.local/web:1
    restart: ${RESTART:-always}
    command: [-c, 'trap "sleep 1; echo -n -$V >>/data/log; exit" TERM; echo -n +$V >>/data/log; touch /tmp/ok; sleep 1000 & wait']
    healthcheck: {test: [CMD, test, -e, /tmp/ok], interval: 1s}
    volumes: [./data:/data]
YAML
expect "deployment.apps/db created" eval "V=1 up"
expect "deployment.apps/db configured" eval "V=2 up"
expect "job.batch/db created" eval "V=3 RESTART=on-failure up"
expect "job.batch/db created" eval "V=4 RESTART=on-failure up"
expect "+1-1+2-2+3-3+4" cat data/log

say "objects of others aren't taken over or deleted"
claim outside
claim older
kubus apply -n shop -f - >/dev/null <<<'{apiVersion: v1, kind: Secret, metadata: {name: secret-mine}}'
cat >compose.yaml <<'YAML'
services:
  db: {image: kubus.local/web:1, command: [-c, sleep 1000], stop_grace_period: 0s, volumes: [outside:/a, older:/b, own:/c]}
volumes: {outside: {external: true}, older: , own: }
YAML
echo '{services: {db: {secrets: [mine]}}, secrets: {mine: {environment: PATH}}}' >secret.yaml
refuse "secret/secret-mine exists" up -f compose.yaml -f secret.yaml
expect "persistentvolumeclaim/own created" up
# As if the volume had been the project's before it became external.
kubus label pvc outside -n shop kubus.io/compose-project=shop >/dev/null
expect "namespace/shop stays" kubus compose down --volumes
eventually_gone 30 kubus get pvc own -n shop
kubus delete pvc outside older -n shop >/dev/null
expect "it contains secret/secret-mine" kubus compose down
kubus delete secret secret-mine -n shop >/dev/null
expect "namespace/shop deleted" kubus compose down
say "passed"
