#!/usr/bin/env bash
# Compose projects on a real node: an update never has two writers, `down` deletes only what the project created, and
# containers run as in Docker. Needs root.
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
echo '{volumes: {own: {driver_opts: {o: bind, type: none, device: ./data}}}}' >bind.yaml
refuse "the data of the volume own is in a claim" up -f compose.yaml -f bind.yaml
# Earlier releases labelled such claims.
kubus label pvc outside older -n shop kubus.io/compose-project=shop >/dev/null
expect "namespace/shop stays" kubus compose down --volumes
eventually_gone 30 kubus get pvc own -n shop
kubus delete pvc outside older -n shop >/dev/null
expect "it contains secret/secret-mine" kubus compose down
kubus delete secret secret-mine -n shop >/dev/null
expect "namespace/shop deleted" kubus compose down

say "names, networks, users, devices, files of the image, and a command that ends"
echo "www:x:33:34::/:/bin/sh" >passwd
"$bin/kubus-image" --name kubus.local/app:1 --add "$(command -v busybox)=/bin/busybox" --add @busybox=/bin/sh --add passwd=/etc/passwd \
  --add passwd=/conf/file --entrypoint /bin/false -o app.tar
kubus image import app.tar >/dev/null
cat >compose.yaml <<'YAML'
x-server: &server {image: kubus.local/web:1, command: [-c, httpd -f -p 80 -h /], init: true}
services:
  my_db: {<<: *server, container_name: db.example, cpus: 1000}
  hidden: {<<: *server, networks: [back]}
  once:
    image: kubus.local/app:1
    entrypoint: []
    command: [sh, -c, 'id; cat /conf/file /etc/hosts; head -c 1 /dev/mine | wc -c']
    user: www
    devices: [/dev/zero:/dev/mine]
    extra_hosts: ["outside:host-gateway"]
    volumes: [conf:/conf]
networks: {back: {internal: true}}
volumes: {conf: }
YAML
expect "deployment.apps/once created" up
for line in "uid=33(www) gid=34" "www:x:33" $'192.0.2.10\toutside' "once | 1"; do eventually 20 "$line" kubus compose logs once; done
eventually 20 Completed kubus compose ps once
pod_of() { kubus compose ps "$1" | awk 'NR == 2 { print $1 }'; }
# reaches SERVICE NAME
reaches() { kubus exec -n shop "$(pod_of "$1")" -- sh -c "nc -w 2 $2 80 </dev/null && echo open || echo closed"; }
eventually 20 open reaches my_db my_db
expect open reaches my_db db.example
eventually 20 open reaches hidden hidden
expect closed reaches my_db hidden
expect closed reaches hidden my_db
expect '"restartCount": 0' kubus get pod -n shop "$(pod_of once)" -o json

say "service names limit a subcommand"
mkdir "$work/some" "$work/some/a"
cd "$work/some"
cat >compose.yaml <<'YAML'
x-idle: &idle {image: kubus.local/web:1, command: [-c, echo hello; sleep 1000], stop_grace_period: 0s}
services:
  a: {<<: *idle, depends_on: [base], volumes: [mine:/a, both:/b]}
  b: {<<: *idle, volumes: [both:/b]}
  base: *idle
  one: {<<: *idle, ports: ["8099:80"]}
  same_port: {<<: *idle, ports: ["8099:80"]}
  typo: {<<: *idle, profiles: [bad], entrypoint: [htpd], restart: "no"}
  loops: {<<: *idle, profiles: [bad], entrypoint: [htpd]}
  sick: {<<: *idle, profiles: [bad], healthcheck: {test: echo no answer; false, interval: 1s}}
volumes: {mine: , both: }
YAML
expect "deployment.apps/base created" up -d a
refuse "not found" kubus get deployment b -n some
expect "deployment.apps/b created" up b --remove-orphans
expect "deployment.apps/one created" up one
refuse 8099 up same_port
for subcommand in up down ps logs config build; do refuse 'there is no service "wbe"' kubus compose "$subcommand" b wbe; done

say "habits from Docker"
# follows ARGUMENT…: 124 means that the command was still running after two seconds.
follows() { timeout 2 "$bin/kubus" compose "$@" || echo "ended with $?"; }
expect "ended with 124" follows logs -f a
expect "ended with 124" follows -f compose.yaml logs -f a
eventually 20 "a | hello" kubus compose logs -f compose.yaml a
refuse "kubus scale -n some deployment/a" kubus compose scale a

say "down with a name leaves the rest"
expect "persistentvolumeclaim/mine deleted" kubus compose down a --volumes
refuse "not found" kubus get deployment a -n some
for object in deployment/b deployment/base service/b pvc/both; do expect "${object#*/}" kubus get "$object" -n some; done

say "up names the cause"
refuse "not found in \$PATH" up typo
# failure SERVICE
failure() { ! kubus compose up --timeout 2 "$1"; }
eventually 30 "not found in \$PATH" failure loops
eventually 30 "its healthcheck failed: no answer" failure sick
expect "namespace/some deleted" kubus compose down --volumes
cd "$work/shop"

say "a guard keeps a release that serves, and reverts one that can't start"
mkdir "$work/guarded"
cd "$work/guarded"
cat >compose.yaml <<'YAML'
services:
  web:
    image: kubus.local/web:1
    command: [-c, 'echo $$V >/tmp/index.html; exec httpd -f -p 8000 -h /tmp']
    environment: [V]
    init: true
    mem_reservation: ${MEMORY:-8m}
    x-kubus-domain: web.test:8000
YAML
page() { curl -fsS -m 5 --noproxy '*' --insecure --resolve web.test:443:192.0.2.10 https://web.test/; }
V=one up >/dev/null
V=two expect "the changes stay" up --guard 2s
eventually 20 two page
code=0
V=three MEMORY=9000g up --guard 30s || code=$?
equal 3 echo "$code"
equal two page
expect "namespace/guarded deleted" kubus compose down --volumes
cd "$work/shop"

say "an anonymous volume works where the image has no folder"
echo 'services: {own: {image: "kubus.local/web:1", entrypoint: [ls, -d, /empty], volumes: [/empty]}}' >compose.yaml
expect "deployment.apps/own" up --remove-orphans
eventually 20 /empty kubus compose logs own
expect "persistentvolumeclaim/conf stays: it isn't in the file" kubus compose down --volumes
kubus delete pvc conf -n shop >/dev/null
expect "namespace/shop deleted" kubus compose down
say "passed"
