#!/usr/bin/env bash
# The way back from a harmful migration, for a person with the role `edit` on a laptop. Needs root and btrfs.
# With the argument `short`, it ends after the first undo and its undo.
web=${KUBUS_BIN:?}/../images/web.tar
[[ $EUID == 0 && -e $web ]] && command -v mkfs.btrfs >/dev/null || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside "$@"
source "$(dirname "$0")/lib.sh"
make_own_network
start_node --name wayback --pool 1Gi
kubus image import "$web" >/dev/null
kubus user create ann --role edit -n team --create-namespace --kubeconfig "$work/ann.yaml" >/dev/null
ann() { env -u KUBUS_STATE KUBECONFIG="$work/ann.yaml" "$bin/kubus" "$@"; }
up() { ann compose up --timeout 60 "$@"; }
rows() { ann compose exec -T db cat /data/rows </dev/null | xargs; }
releases() { ann volume snapshots "$1" | grep -c Release || true; }
mkdir "$work/notes"
cd "$work/notes"
cat >compose.yaml <<'YAML'
x-base: &base {image: kubus.local/web:1, stop_grace_period: 1s, init: true}
services:
  db:
    <<: *base
    command: [-c, 'exec nc -ll -p 5000 -e sh -c "head -1 >>/data/rows"']
    volumes: [data:/data]
  migrate:
    <<: *base
    command: [-c, 'until echo ${ROW:-one} | nc db 5000; do sleep 0.2; done; ${THEN:-true}']
    depends_on: [db]
  web:
    <<: *base
    command: [-c, 'exec httpd -f -p 8000']
    working_dir: /${ROW:-one}
    mem_reservation: ${MEMORY:-8m}
    volumes: [uploads:/uploads]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes:
  data: {x-kubus-class: "${CLASS:-snapshots}", x-kubus-size: 32m}
  uploads: {x-kubus-size: 32m}
YAML
# Another application in the namespace, without labels. Its API migrates when it starts.
cat >ledger.yaml <<'YAML'
{apiVersion: v1, kind: Service, metadata: {name: ledger}, spec: {selector: {app: ledger}, ports: [{port: 5000}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: api}, stringData: {DB: ledger}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger}
spec:
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - {name: c, image: kubus.local/web:1, args: [-c, 'exec nc -ll -p 5000 -e sh -c "head -1 >>/data/rows"'], volumeMounts: [{name: files, mountPath: /data}]}
  volumeClaimTemplates:
  - {metadata: {name: files}, spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}}
YAML
# api ROW OPTION…: releases Pods that keep writing that row.
api() {
  ann apply -f - "${@:2}" <<<"{apiVersion: apps/v1, kind: Deployment, metadata: {name: api}, spec: {minReadySeconds: 3, selector: {matchLabels: {app: api}},
    template: {metadata: {labels: {app: api}}, spec: {terminationGracePeriodSeconds: 1, containers: [{name: c, image: 'kubus.local/web:1',
    envFrom: [{secretRef: {name: api}}], args: [-c, 'while :; do echo $1 | nc -w 1 \$DB 5000; sleep 0.2; done']}]}}}}"
}
ledger() { ann exec ledger-0 -- cat /data/rows | sort -u; }
CLASS=snapshot refuse 'did you mean "snapshots"' up
CLASS=fast refuse 'has no class "fast"' kubus compose up --timeout 5
lacks notes kubus get namespaces
lacks data ann get pvc
# The role edit can't check other names.
CLASS=fast up db --wait=false >/dev/null
refuse "kubus delete pvc data -n team" up
ann delete pvc data -n team >/dev/null
ann apply -f ledger.yaml >/dev/null
api good >/dev/null
up >/dev/null
equal one rows
refuse "pvc/data can't return" ann undo last --with-data --yes

say "a release takes a snapshot only of its own application, and only if something changes"
up db >/dev/null
equal 0 releases data
ROW=two up >/dev/null
equal 1 releases data
equal 0 releases files-ledger-0
lacks localsnapshot ann undo last
expect "--with-data\` also returns pvc/data" ann undo last
refuse "kubus volume move uploads --class snapshots" ann volume revert uploads --to -1m

say "an undo with data, and its own undo"
expect "has pvc/data" ann volume snapshot data --note mine
ann undo last --with-data | tee out
for text in "~ deployment/web -n team   workingDir" "before the migration. The writes of the last" "pvc/uploads keeps its files" "--with-data --yes"; do
  expect "$text" cat out
done
equal "one two" rows
ann undo last --with-data --yes
equal one rows
expect "has its revert already" ann undo "$(grep -oP 'kubus undo \K\d+' out)" --with-data --yes
refuse "was reverted at" ann volume revert data --to 0s
equal /one ann compose exec -T web sh -c pwd </dev/null
ann undo last --with-data --yes
equal "one two" rows
[[ ${2:-} != short ]] || exit 0

say "a migration that hangs halfway ends before the files return"
ROW=half THEN="sleep 600" refuse "--with-data" ann compose up --timeout 15
eventually 20 half rows
ann undo last --with-data --yes
equal "one two" rows
refuse "not found" ann get job migrate

say "why names the way back from a migration"
ROW=harm THEN=false refuse "--with-data" up
eventually 20 "--with-data" ann why job/migrate
ann why job/migrate | tee out
ann undo "$(grep -oP 'kubus undo \K\d+(?= --with-data)' out)" --with-data --yes
equal "one two" rows

say "a guard reverts only the code, and names the command"
ROW=bad MEMORY=9000g refuse "--with-data\` reverts them" up --guard 30s
equal "one two bad" rows
ann undo last --with-data --yes
equal "one two" rows
equal /two ann compose exec -T web sh -c pwd </dev/null

say "a release that has started no container gets no such advice"
ROW=two MEMORY=9000g up --no-deps web --guard 30s >out 2>&1 || true
expect "it reverted the changes" cat out
lacks "--with-data" cat out

say "a guarded command finds a database that it doesn't touch, and its Pods never see the reverted files"
lacks pvc/ api good --guard 1s
equal 0 releases files-ledger-0
api bad --guard 1s
eventually 20 bad ledger
ann undo last --with-data --yes | tee out
lacks pvc/data cat out
equal good ledger

say "a Pod that hangs because it missed its database is replaced"
# Like Django's runserver, it stays alive and never tries again.
ann patch deployment api -p '{"spec": {"template": {"spec": {"containers": [{"name": "c",
  "readinessProbe": {"exec": {"command": ["sh", "-c", "test ! -e /hangs"]}, "periodSeconds": 1, "failureThreshold": 1}}]}}}}'
api worse --guard 1s
ann undo last | tee out
release=$(grep -oP 'kubus undo \K\d+(?= --yes)' out)
ann undo "$release" --yes
ann rollout status deployment/api --timeout 60
ann exec deployment/api -- sh -c ': >/hangs'
ann wait deployment/api --for condition=Available=false --timeout 20s
expect "the Pods are ready" ann undo "$release" --with-data --yes
equal good ledger

say "a revert by hand can be followed again and undone"
first=$(ann volume snapshots data | awk '/Release/ && !n++ {print $1}')
refuse "no ready snapshot as old as" ann volume revert data --to -24h
refuse "has no --dry-run" ann volume clone data copy --dry-run
expect "nothing was changed" ann volume revert data --to "$first" --dry-run
old=$(ann get pods -o name | grep /db-)
kill -STOP "$(pid_of kubelet)"
trap 'kill -CONT "$(pid_of kubelet)"' ERR
ann volume revert data --to "$first" --no-wait
why() { ann why "$1" || true; }
(eventually 10 "waiting for $old to end" why pvc/data && eventually 10 volumerevert/data- why deployment/db)
kill -CONT "$(pid_of kubelet)"
expect "the Pods are ready" ann volume revert data
equal one rows
expect "only \`kubus undo --with-data\` reverts files" ann undo last --yes
ann undo last --with-data --yes
equal "one two" rows

expect "has pvc/data before" ann compose run --rm --no-deps web -c true </dev/null
refuse "before that run: kubus volume revert data" ann undo last --with-data --yes

say "a clone has the past rows"
expect "localsnapshot/$first" ann volume clone data past --at "$first"
echo 'services: {look: {image: "kubus.local/web:1", volumes: ["past:/data"]}}
volumes: {past: {external: true}}' >look.yaml
ann compose -p look -f look.yaml run --rm look -c 'cat /data/rows' </dev/null >out
equal one cat out

say "without its snapshot, a command changes nothing"
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: team}, spec: {hard: {count/localsnapshots.kubus.io: "0"}}}'
ROW=three refuse "--no-snapshot goes on" up
equal "one two" rows
ROW=three up --no-snapshot >/dev/null
kubus delete resourcequota q -n team >/dev/null

say "an existing volume gets the class by a move"
sed -i 's/uploads: {.*/uploads: {x-kubus-class: snapshots, x-kubus-size: 32m}/' compose.yaml
refuse "kubus volume move uploads --class snapshots" up
kubus volume move uploads --class snapshots -n team
expect "has pvc/uploads before" up
