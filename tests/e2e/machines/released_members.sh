#!/usr/bin/env bash
# A control plane of release 310903b or later on three machines, with a node, is upgraded from a follower while its containers serve requests and a user
# writes. Then its export and its backup are opened.
# usage: KUBUS_BIN=… released_members.sh DIR     where tests/release/released/build has built that release
#   KUBUS_INSTALLATION: a folder with bin/ and images/, such as an unpacked archive, to upgrade to instead of the programs of a build
[[ -z ${KUBUS_INSTALLATION:-} ]] || KUBUS_BIN=$(realpath "$KUBUS_INSTALLATION")/bin
old=$(realpath "${1:?"usage: $0 DIR"}")/build
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
lamps='{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: lamps.example.com}, spec: {group: example.com,
  scope: Cluster, names: {kind: Lamp, plural: lamps}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}'
# objects [OPTION…]: what the release has stored, as the programs of machine a show it.
objects() { on a kubus get configmaps,deployments,replicasets,services,pods -o json "$@" | jq -S '.items[] | del(.metadata.managedFields)'; }
containers() { on a kubus get pods -A -o json | jq -c '.items[] | [.metadata.uid, (.status.containerStatuses[] | .containerID, .restartCount)]'; }
# versions HOST: the version of each machine, as shown there.
versions() { on "$1" kubus version --timeout 30s | awk 'NR > 4 { print $1, $NF }' | sort | paste -sd ' '; }

make_plane
for host in a b c n; do bin=$old/bin install_on $host; done
start_plane
on a kubus image import "$old/images/web.tar" >/dev/null
on a kubus apply -f "$old/../compose/examples/shop.yaml" >/dev/null
on a kubus rollout status deployment/shop --timeout 120 >/dev/null
eventually 30 hello on user curl -sS -m 2 http://10.77.0.4:30080/
eventually 30 10.244. cat "$work/n/proxy/rules.nft" # the new proxy starts from this copy
on a kubus apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: Namespace, metadata: {name: files}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: files}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: counter, namespace: files}, spec: {terminationGracePeriodSeconds: 0,
 volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: scratch, emptyDir: {}}],
 containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "printf d >>/data/runs; printf s >>/scratch/runs; until [ -e /end ]; do sleep 1; done"],
 volumeMounts: [{name: data, mountPath: /data}, {name: scratch, mountPath: /scratch}]}]}}
YAML
runs() { on a kubus exec -n files counter -- cat /data/runs /scratch/runs; }
eventually 60 ds runs
before=$(web_servers a b c n)
expect 3 wc -l <<<"$before"
objects >"$work/objects"
equal 3 grep -c '"podIP"' "$work/objects"
on a kubus backup "$work/backup.kubus" >/dev/null
on a kubus export "$work/export.kubus" >/dev/null
on a kubus replay --file "$work/export.kubus" -A --speed max >"$work/replayed"
expect deployments.apps/default/shop cat "$work/replayed"

on b kubus up --restart --keep-hours 72 >/dev/null
eventually 30 2 followers a

follower=$(other a "$(leader a)")
step "the upgrade, from the follower $follower"
containers >"$work/containers"
equal 4 grep -c containerd:// "$work/containers"
if [[ -n ${KUBUS_INSTALLATION:-} ]]; then
  cp -a --remove-destination "$KUBUS_INSTALLATION/." "$work/$follower.kubus"
else
  install_on "$follower"
fi
was=$("$old/bin/kubus" --version | cut -d ' ' -f 2)
equal "a $was b $was c $was n $was" versions "$follower"
if [[ ! -e $old/../docs/guards.md ]]; then
  refuse "upgrade all machines" on "$follower" kubus apply -f "$old/../compose/examples/shop.yaml" --guard 1s
fi
start_load user http://10.77.0.4:30080/
start_writes
expect follower grep "^$follower " <(on "$follower" kubus member list)
on "$follower" kubus upgrade
stop_writes
stop_load
expect ", 0 failed" echo "$verdict"
diff <(echo "$before") <(web_servers a b c n)
diff "$work/containers" <(containers)
new=$(kubus --version | cut -d ' ' -f 2)
for host in a b c; do equal "a $new b $new c $new n $new" versions $host; done
equal "n $new" versions n
on a kubus upgrade | expect 4 grep -c "up to date"
check_writes b
expect created on b kubus apply -f - <<<"$lamps"
eventually 10 created on c kubus apply -f - <<<'{apiVersion: example.com/v1, kind: Lamp, metadata: {name: desk}}'

step "volumes keep their files, also for the container's next run"
equal ds runs
on a kubus exec -n files counter -- touch /end
eventually 60 ddss runs

step "the export"
diff "$work/objects" <(objects --file "$work/export.kubus")
on a kubus replay --file "$work/export.kubus" -A --speed max | diff "$work/replayed" -

step "members that differ keep their settings, until an administrator chooses"
shared() { on a kubus get clustersettings cluster -o json | jq -c '[.spec.undecided, .status.machines[].state]'; }
eventually 60 '[["keepHours"],"Current","Current","Current"]' shared
equal "[null,72,null]" jq -cs 'map(.keepHours)' "$work"/{a,b,c}/config.json
expect "72 on b" cat <(on a kubus doctor)
on a kubus patch clustersettings cluster --type merge -p '{"spec": {"keepHours": 96}}'
eventually 60 "[96,96,96]" jq -cs 'map(.keepHours)' "$work"/{a,b,c}/config.json
eventually 60 '[null,"Current","Current","Current"]' shared

step "the opt-in to old changes"
for host in a b c; do on $host kubus up --restart --keep-changes-days 90 --keep-hours 0 --keep-revisions 5 >/dev/null; done
eventually 60 "old changes from revision" on a kubus status
diff <(echo "$before") <(web_servers a b c n)
on a kubus export "$work/old-changes.kubus" >/dev/null
expect created on a kubus history deployment/shop --file "$work/old-changes.kubus"
lack=format
[[ $was == 0.1.0 ]] || lack="unknown kind"
refuse "$lack" on a "$old/bin/kubus" get deployments --file "$work/old-changes.kubus"

step "the backup"
for host in a b c n; do on $host kubus down --force >/dev/null; done
revision=$(on a kubus restore "$work/backup.kubus" --replace | grep -oP 'up to revision \K\d+')
on a kubus up >/dev/null
diff "$work/objects" <(objects --at "$revision")
on a kubus down --force >/dev/null
step "ok"
