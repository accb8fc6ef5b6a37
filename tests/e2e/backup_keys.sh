#!/usr/bin/env bash
# Backups of objects prove themselves: saved keys, verification, a destination that loses them, and what a restore must not bring back.
source "$(dirname "$0")/lib.sh"
command -v rclone >/dev/null || exit 77
to=$work/backups
keys=$work/keys
archives() { find "$to" -name '*.kubus' | sort; }
# Names have whole seconds.
has_name_of_now() { compgen -G "$to/*$(date -u +%Y%m%dT%H%M%SZ).kubus"; }
backup() {
  eventually_gone 5 has_name_of_now
  kubus backup --to "$to" "$@" 2>&1
}
problems() { kubus get problems -n kube-system; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: horse}}'
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a: b}}'
kubus user create ann --role view --kubeconfig "$work/ann" >/dev/null
kubus user create bob --role view --kubeconfig "$work/bob" >/dev/null

say "Backups and doctor ask for the keys until they are saved, and again after a rotation"
expect "keys aren't saved" backup
first=$(archives)
expect "keys aren't saved" kubus doctor
refuse "state directory" kubus backup --save-keys "$KUBUS_STATE/keys"
kubus backup --save-keys "$keys" >/dev/null
lacks "keys aren't saved" backup
expect "can be restored" kubus backup --verify "$to" --keys "$keys"
cp -r "$keys" "$work/old-keys"
expect "backup save-keys" kubus secrets rotate --drop-old
expect "keys aren't saved" backup
refuse "can't be restored" kubus backup --verify "$to" --keys "$keys"
kubus backup --save-keys "$keys" >/dev/null
expect "can be restored" kubus backup --verify "$to" --keys "$keys"
expect "can be restored" kubus backup verify "$first" --keys "$keys"
expect "keys aren't saved" kubus backup --replace-key
expect "keys aren't saved" kubus doctor

say "A lost key costs only the Secrets"
refuse "--without-secrets" kubus restore "$(archives | tail -n 1)" --keys "$work/old-keys" --state "$work/other"
[[ ! -e $work/other/pki ]]
kubus restore "$(archives | tail -n 1)" --keys "$work/old-keys" --state "$work/other" --without-secrets >/dev/null 2>&1
kubus up --no-node --api-port 0 --bus-port 0 --state "$work/other" >/dev/null
value=$(kubus get cm settings -o 'jsonpath={.data.a}' --state "$work/other" || true)
kubus down --state "$work/other" >/dev/null
equal b echo "$value"

say "The first backup of a schedule has the schedule, whose backups are then due on a new machine"
kubus backup --to "$work/first" --every 1h --keep 3 >/dev/null
kubus backup --every off >/dev/null
kubus backup --save-keys "$work/first-keys" >/dev/null
successor() { kubus "$@" --state "$work/successor"; }
trap 'rc=$?; set +e; successor down --force >/dev/null 2>&1; (exit "$rc"); cleanup' EXIT
successor restore "$work"/first/*.kubus --keys "$work/first-keys" >/dev/null
successor up --no-node --api-port 0 --bus-port 0 >"$work/out" 2>&1
lacks "is deleted" cat "$work/out"
expect "--define control-plane" cat "$work/out"
equal "3600 3" successor get clustersettings cluster -o 'jsonpath={.spec.backupSchedules[*].everySeconds} {.spec.backupSchedules[*].keep}'
expect backup-overdue-at successor get configmap scheduled-backups -n kube-system -o yaml
expect "follows the schedule control-plane" successor backup --to "$work/first" --define lost-machine
eventually 30 "saved $work/first/" cat "$work/successor/logs/backups.log"
successor down >/dev/null

say "A destination that has lost its backups is a Problem"
mv "$to" "$work/unmounted"
expect "has lost all earlier backups" backup
eventually 20 BackupFailed problems
refuse "has lost all earlier backups" kubus doctor
rm -r "$to"
mv "$work/unmounted" "$to"
lacks "has lost" backup

say "A restore admits no deleted user, and no backup from before it is deleted"
kubus delete user bob >/dev/null
kubus down >/dev/null
kubus restore "$first" --keys "$keys" --replace >/dev/null
kubus up >"$work/out"
expect "admits user ann;" cat "$work/out"
expect settings kubus get cm --kubeconfig "$work/ann"
refuse "" kubus get cm --kubeconfig "$work/bob"
expect saved backup --keep 1
expect saved backup --keep 1
[[ -e $first ]]

say "An archive that was altered fails its verification"
flip "$first" 900
refuse "can't be restored" kubus backup --verify "$first" --keys "$keys"

say "Old keys don't bring a dropped CA back"
kubus rotate ca >/dev/null
kubus rotate drop-old ca --yes >/dev/null
kubus backup "$work/rotated.kubus" >/dev/null 2>&1
kubus restore "$work/rotated.kubus" --keys "$keys" --state "$work/third" >"$work/out" 2>&1
expect "CA that the cluster had dropped" cat "$work/out"
[[ ! -e $work/third/pki/ca.key ]]
