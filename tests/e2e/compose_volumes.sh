#!/usr/bin/env bash
# Compose keeps the files that Docker keeps, also for services that 0.3.0 has started. Needs root.
# EARLIER_KUBUS: the program `kubus` of 0.3.0. Without it, the test applies the manifests of that format.
# shellcheck disable=SC2016 # the containers expand their scripts
[[ $EUID == 0 ]] && command -v docker-registry >/dev/null || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
# shellcheck source=tests/e2e/compose_lib.sh
source "$(dirname "$0")/compose_lib.sh"
publish site:1 volume 1
up_as_earlier() {
  [[ -z ${EARLIER_KUBUS:-} ]] || { "$EARLIER_KUBUS" compose up --kubeconfig "$work/ann.yaml"; return; }
  KUBUS_STATE=$work/none kubus compose config --like-up 2>/dev/null | ann apply --field-manager kubus-compose -f -
  ann rollout status deployment/old
}

say "each replica keeps the volumes of its image through an update, a deletion and a down"
project blog <<'YAML'
services:
  site: {<<: *idle, image: "$REGISTRY/site:1", environment: [V], scale: "${N:-2}", volumes: [/anonymous, "data:/data"]}
volumes: {data: }
YAML
expect "x-kubus-disposable: [/declared]" up
for n in 1 2; do inside site "echo $n | tee /declared/a /anonymous/a /own/a >/data/a" $n; done
ann compose restart >/dev/null
equal 2 inside site 'cat /own/a' 2
V=2 up >/dev/null
for n in 1 2; do equal "2 $n $n shipped" inside site 'echo $V $(cat /declared/a /anonymous/a /declared/shipped)' $n; done
lacks a inside site 'ls /own'
V=2 N=1 up >/dev/null
ann delete pods -l kubus.io/compose-service=site >/dev/null
eventually 30 1 inside site 'cat /declared/a'
ann compose down >/dev/null
up >/dev/null
equal 2 inside site 'cat /declared/a' 2
N=1 up >/dev/null

say "a second project gets its own volume, also after the first has gone"
project wiki <<'YAML'
services:
  pages: {<<: *idle, image: "$REGISTRY/site:1", volumes: ["data:/data"], x-kubus-disposable: /declared}
volumes: {data: }
YAML
expect "persistentvolumeclaim/data.wiki created" up
equal shipped inside pages 'ls /data; echo wiki >/data/a; touch /declared/a'
lacks volumes-of-pages ann get pvc
(cd ../blog && ann compose down --volumes >/dev/null)
up --force-recreate >/dev/null
equal "wiki shipped" inside pages 'echo $(cat /data/a; ls /declared)'

say "neither a neighbour's down nor an undo deletes files that are in use"
publish reader:1 plain 1
project owner <<'YAML'
services: {owner: {<<: *idle, image: "$REGISTRY/reader:1"}}
volumes: {both: {name: both}}
YAML
up >/dev/null
project reader <<'YAML'
services: {reader: {<<: *idle, image: "$REGISTRY/reader:1", volumes: ["both:/data"]}}
volumes: {both: {name: both}}
YAML
up >/dev/null
expect "both stays: another project uses it" ann compose -f ../owner/compose.yaml down --volumes
publish reader:1 volume 2
up --pull always >/dev/null
inside reader 'echo kept >/declared/a'
ann undo last --yes >/dev/null
up >/dev/null
equal kept inside reader 'cat /declared/a'

say "down deletes only the services and volumes of its file"
project shop <<'YAML'
services:
  db: {<<: *idle, image: "$REGISTRY/site:1", env_file: .env, secrets: [key], volumes: ["orders:/data"]}
  debug: {<<: *idle, image: "$REGISTRY/site:1", profiles: [debug], volumes: ["traces:/data"]}
  never: {<<: *idle, image: "$REGISTRY/site:1", profiles: [never], volumes: ["empty:/data"]}
volumes: {orders: , traces: , empty: }
secrets: {key: {file: .env}}
YAML
echo WORD=open >.env
cat >tests.yaml <<'YAML'
services: {checks: {image: "$REGISTRY/site:1", init: true, volumes: ["cache:/data", "orders:/own"]}}
volumes: {cache: , orders: }
YAML
# objects KINDS: those of the project that aren't being deleted, on one line.
objects() {
  ann get "$1" -l kubus.io/compose-project=shop -o json |
    jq -r '[.items[].metadata | select(.deletionTimestamp | not) | .name] | join(" ")'
}
up --profile debug >/dev/null
inside db 'echo rows | tee /data/a >/declared/a'
settings=$(objects secrets,configmaps)
up -f tests.yaml >/dev/null
expect "deployment.apps/db stays: it isn't in the file" ann compose -f tests.yaml down --volumes
equal "db debug" objects deployments
equal "empty orders traces volumes-of-db.shop volumes-of-debug.shop" objects pvc
equal "$settings" objects secrets,configmaps
sed -i 's/, "orders:.own"//; s/, orders: //' tests.yaml
ann compose -f tests.yaml down --volumes --remove-orphans >/dev/null
equal "" objects deployments,secrets
up --profile debug >/dev/null
equal "rows rows" inside db 'echo $(cat /data/a /declared/a)'

say "another folder of the same name is warned, and another repository deletes no volume"
said() { "$@" 2>&1; }
mkdir "$work/bob" "$work/ci"
cp -r "$work/shop" "$work/bob/"
git init -q
git remote add origin git@example.test:ann/shop.git
lacks "came from" said up
cp -r "$work/shop" "$work/ci/"
git -C "$work/ci/shop" remote set-url origin https://ci:token@example.test/ann/shop
lacks "came from" said up -f "$work/ci/shop/compose.yaml"
cd "$work/bob/shop"
expect "came from example.test/ann/shop, and these files come from $PWD" up
git init -q
git remote add origin git@example.test:bob/shop.git
refuse 'add `-p shop`. Nothing was changed' ann compose down --volumes
equal rows inside db 'cat /data/a'
expect "came from" up -p shop

say "a project of 0.4.0 has no origin, so the first up warns"
ann delete configmap origin-of-shop >/dev/null
expect "Warning: the project shop in the namespace team exists already" up
lacks Warning said up

say "a copy of the folder takes the project down, with its inactive profiles"
mkdir "$work/copy"
cp -r "$work/shop" "$work/copy/"
cd "$work/copy/shop"
rm -rf .git
expect "came from example.test/bob/shop" ann compose down --volumes
equal "" objects deployments,pvc,secrets,configmaps,services

say "a silent node may have files, so its Pod isn't replaced"
project agent <<'YAML'
services:
  agent: {<<: *idle, image: "$REGISTRY/site:1", labels: {v: $V}, deploy: {mode: global}, volumes: [/tmp]}
YAML
V=1 up >/dev/null
kill -STOP "$(pid_of kubelet)"
# The subshell lets the kubelet go on after a failure too.
(V=2 refuse 'give them up with `x-kubus-disposable: [/declared]`' up --wait=false) || failed=yes
kill -CONT "$(pid_of kubelet)"
[[ -z ${failed:-} ]]
inside agent 'echo 1 >/tmp/a; echo 1 >/declared/a'
sed -i 's|volumes: |x-kubus-disposable: [/declared], &|' compose.yaml
V=2 expect "agent configured" up

say "an earlier service stays as it is, and no update discards its files"
project earlier <<'YAML'
services:
  old: {<<: *idle, image: "$REGISTRY/site:1", labels: {v: $V}, scale: 2, volumes: [/anonymous]}
YAML
export V=1
up_as_earlier >/dev/null
before=$(pods old)
lacks configured up
for n in 1 2; do inside old "echo $n | tee /declared/a >/anonymous/a; chown app /declared/a" $n; done
expect "has written files to its volume /declared" up
V=2 refuse 'Add `x-kubus-keep: [/declared]`' up
ann compose restart >/dev/null
V=2 refuse "its volume /anonymous, and this update would discard them" up
equal "$before" pods old
expect "/declared of team/old-" kubus backup --volumes --to "$work/backups"
sed -i 's|scale: 2|&, x-kubus-keep: [/declared, /anonymous]|' compose.yaml
refuse "aren't in a claim yet" ann compose down
refuse "without --atomic and --guard" up --guard 5s
expect "files move into the claim" up
for n in 1 2; do equal "$n $n app" inside old 'echo $(cat /declared/a /anonymous/a; stat -c %U /declared/a)' $n; done

say "an undo brings back the digest of an earlier service too"
publish site:1 volume 2
up --pull always >/dev/null
equal "2 1" inside old 'echo $VERSION $(cat /declared/a)'
ann undo last --yes >/dev/null
eventually 60 "1 1" inside old 'echo $VERSION $(cat /declared/a)'

say "files in an image's /tmp don't hold up an earlier service"
ann compose down --volumes >/dev/null
publish java:1 temporary 1
project java <<<'services: {old: {<<: *idle, image: "$REGISTRY/java:1", labels: {v: $V}}}'
up_as_earlier >/dev/null
inside old 'echo 1 >/tmp/a'
V=2 expect "old configured" up
say "passed"
