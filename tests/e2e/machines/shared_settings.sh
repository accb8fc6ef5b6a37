#!/usr/bin/env bash
# Three machines follow the ClusterSettings: a change from a laptop, its undo, refusals, root's choice without a store, and a schedule. Needs root.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

ann() { on user kubus "$@" --kubeconfig "$work/ann.yaml"; }
manifest() { echo "{apiVersion: kubus.io/v1, kind: ClusterSettings, metadata: {name: cluster}, spec: {$1}}"; }
# change USER FIELDS
change() { on user kubectl --kubeconfig "$work/$1.yaml" --cache-dir "$work/cache" patch clustersettings cluster --type merge -p "{\"spec\": {$2}}"; }
field_of() { on a kubus get clustersettings cluster -o json | jq -cr "$1"; }
# states: of the machines that have seen the present generation.
# shellcheck disable=SC2016 # jq's variable
states() { field_of '.metadata.generation as $g | [.status.machines[] | select(.observedGeneration == $g).state] | join(" ")'; }
followed() { eventually 90 "Current Current Current" states; }
pids() { for host in a b c; do pid_on $host "$1"; echo; done | xargs; }
# started_with COMPONENT ARGUMENTS: on how many machines.
started_with() { ps -ww -o args= -p "$(pids "$1")" | grep -c -- "$2" || true; }

make_lan a b c user
install_on b
# A store that can't start with one value.
rm "$work/b.kubus/bin/kubus-store"
# shellcheck disable=SC2016 # the script expands them
printf '%s\n' '#!/bin/sh' 'case "$*" in *"--keep-audit-mib 256"*) echo "no memory for the audit"; exit 1 ;; esac' "exec '$bin/kubus-store' \"\$@\"" >"$work/b.kubus/bin/kubus-store"
chmod +x "$work/b.kubus/bin/kubus-store"
on a kubus up --address 10.77.0.1 --pod-eviction-seconds 0 --keep-mib 9223372036854775807 >/dev/null
expect "keep-mib 879609302220" on a kubus status
equal 0 field_of .spec.podEvictionSeconds
read -ra join < <(on a kubus token create --control-plane --api-address $api)
for host in b c; do on $host "${join[@]}" >/dev/null; done
on a kubus user create ann --role cluster-admin --kubeconfig "$work/ann.yaml" >/dev/null
ann apply -f - >/dev/null <<<'{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: tuner}, rules: [{apiGroups: [kubus.io], resources: ["*"], verbs: ["*"]}]}'
on a kubus user create eve --role tuner --kubeconfig "$work/eve.yaml" >/dev/null
followed

step "a change restarts only what it concerns, on one machine at a time"
refuse "needs all rights" change eve '"keepVolumeHours": 50'
refuse spec.loadBalancerRange change ann '"loadBalancerRange": "many"'
refuse "oidcIssuerURL is needed" ann plan -f <(manifest "oidcClientID: kubus")
expect "beyond the new keepHours" ann plan --force-conflicts -f <(manifest "keepHours: 1")
stores=$(pids store) first=$(field_of .metadata.resourceVersion)
change ann '"keepVolumeHours": 50'
followed
equal 3 started_with controllers "--keep-volume-hours 50"
equal "$stores" pids store
for ((at = first; at <= $(field_of .metadata.resourceVersion); at++)); do
  on a kubus get clustersettings cluster --at $at -o json
done | equal 1 jq -s 'map([.status.machines[] | select(.state == "Applying")] | length) | max'
expect keepVolumeHours ann history clustersettings/cluster
expect "Data: clustersettings/cluster" ann undo last --yes
followed
equal 0 started_with controllers --keep-volume-hours

step "an unconfirmed change is reverted, but no limit is lowered for that"
manifest "schedulable: true, keepVolumeHours: 60" | ann apply --confirm 2s -f - >/dev/null
eventually 30 "[null,60]" field_of '[.spec.schedulable, .spec.keepVolumeHours]'
followed

step "a machine whose store doesn't start returns to its former settings"
change ann '"keepAuditMiB": 256'
eventually 90 "Current Refused Current" states
eventually 30 2 followers a
equal 2 started_with store "--keep-audit-mib 256"
eventually 30 SettingRefused ann get clusterproblems
ann why clustersettings/cluster >"$work/why" || true
expect "no memory for the audit" cat "$work/why"
expect "ann changed clustersettings/cluster" cat "$work/why"

step "root corrects it while the store has no majority"
for host in a c; do power_off $host; done
on b kubus up --restart --keep-audit-mib 20 --wait 0 >/dev/null
for host in a c; do
  power_on $host
  on $host kubus up --wait 0 >/dev/null
done
eventually 60 20 field_of .spec.keepAuditMiB
followed
equal 3 started_with store "--keep-audit-mib 20"
eventually_gone 30 on a kubus get clusterproblem clustersettings.cluster

step "a schedule names a destination that root has defined"
change ann '"backupSchedules": [{"destination": "offsite", "everySeconds": 3600}]'
on a kubus doctor >"$work/doctor" || true
expect "no machine has the destination offsite" cat "$work/doctor"
mkdir "$work/backups"
on c kubus backup --to "$work/backups" --define offsite >/dev/null
eventually 30 "saved $work/backups" cat "$work/c/logs/backups.log"
eventually 30 scheduled-backups-c on a kubus get configmaps -n kube-system
change ann '"backupSchedules": null'
eventually_gone 30 on a kubus get configmap scheduled-backups-c -n kube-system
followed
step ok
