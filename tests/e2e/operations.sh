#!/usr/bin/env bash
# `kubus doctor` finds what is wrong, a support bundle has no confidential values, and scheduled backups reach a server and can be restored.
source "$(dirname "$0")/lib.sh"
doctor() { kubus doctor || true; }

say "a healthy cluster has no problem"
kubus up --hollow 1 --address 127.0.0.1 --api-port 0 --bus-port 0 >/dev/null
eventually 30 "ok       control plane" kubus doctor

say "problems of nodes, Pods and certificates"
kubus apply -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: Node, metadata: {name: gone}}
---
apiVersion: v1
kind: Pod
metadata: {name: huge}
spec: {containers: [{name: c, image: web, resources: {requests: {cpu: 1000}}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: imageless}
spec: {containers: [{name: c, image: absent, imagePullPolicy: Never}]}
YAML
eventually 60 "kubus node remove gone --lost" doctor
refuse PROBLEM kubus doctor
eventually 20 "pod/huge -n default: The Pod fits on no node" doctor
eventually 20 "pod/imageless -n default: The Pod can't get its image" doctor
mv "$KUBUS_STATE/pki/admin.crt" "$work"
openssl req -x509 -key "$KUBUS_STATE/pki/ca.key" -subj /CN=soon -days 3 -out "$KUBUS_STATE/pki/admin.crt"
refuse "admin.crt expires at" kubus doctor
mv "$work/admin.crt" "$KUBUS_STATE/pki"

say "a support bundle"
pod='{metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: web, env: [{name: PASSWORD, value: horse-battery}]}]}}'
kubus apply -f - >/dev/null <<YAML
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}}, template: $pod}}
---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: db}, spec: {schedule: "@yearly", jobTemplate: {spec: {template: ${pod/containers/restartPolicy: Never, containers}}}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: horse-battery}}
YAML
kubus annotate statefulset/db kubectl.kubernetes.io/last-applied-configuration=earlier-value >/dev/null
kubus user create reader --may watch:pods --out "$work/reader.json" >/dev/null
eventually 20 horse-battery kubus get controllerrevisions -o json
eventually 20 horse-battery kubus get pod db-0 -o json
password=$(jq -r .password "$KUBUS_STATE/credentials/store.json")
hash=$(kubus get user reader -o json | jq -er .spec.passwordHash)
echo "login with $password" >"$KUBUS_STATE/logs/talkative.log"
expect wrote kubus support-bundle "$work/bundle.tar.gz"
tar -xf "$work/bundle.tar.gz" -C "$work"
bundle=$work/kubus-support
kubus get statefulsets,cronjobs,controllerrevisions,pods,secrets,users -o json --file "$bundle/history.kubus" >"$bundle/objects"
expect PASSWORD cat "$bundle/objects"
expect "login with [redacted]" cat "$bundle/talkative.log"
expect "fits on no node" cat "$bundle/doctor.txt"
refuse "" grep -rF -e horse-battery -e earlier-value -e "$(printf horse-battery | base64)" -e "$password" -e "$hash" "$bundle"
kubus down >/dev/null
refuse "the cluster is not running" kubus doctor
expect "the bundle has no objects" kubus support-bundle "$work/stopped.tar.gz"
expect store.log tar -tf "$work/stopped.tar.gz"

say "scheduled backups over SFTP"
export RCLONE_CONFIG=$work/rclone.conf
mkdir -p "$work/server/backups"
touch "$work/server/backups/another.kubus"
ssh_key=$work/server.key
openssl ecparam -name prime256v1 -genkey -noout -out "$ssh_key"
rclone serve sftp "$work/server" --addr 127.0.0.1:0 --user backup --pass staple --key "$ssh_key" 2>"$work/server.log" &
eventually 20 "listening on" cat "$work/server.log"
port=$(sed -n 's/.*listening on 127.0.0.1://p' "$work/server.log")
rclone config create other sftp host=127.0.0.1 "port=$port" user=backup pass=staple shell_type=none >/dev/null 2>&1
kubus up >/dev/null
refuse "absolute path" kubus backup --to backups
refuse "need --to" kubus backup --every 1h
refuse "--every takes" kubus backup --to other:backups --every daily
refuse "rclone: " kubus backup --to unknown:backups --every 1s
expect "none are scheduled" doctor
first=$(kubus backup --to other:backups --every 1s --keep 2 | sed -n 's/^saved other://p')
eventually_gone 60 test -e "$work/server/$first"
expect "ok       backups        last saved" doctor

say "a failure is reported, and repaired by itself"
mv "$RCLONE_CONFIG" "$work/away"
eventually 30 "the next one failed: rclone" doctor
mv "$work/away" "$RCLONE_CONFIG"
eventually 30 "ok       backups" doctor
expect "no backups are scheduled" kubus backup --every off
eventually_gone 20 grep -q '"backups"' "$KUBUS_STATE/run/status.json"

say "the last one restores the cluster"
[[ -e $work/server/backups/another.kubus ]]
saved=("$work"/server/backups/default-*.kubus)
kubus delete secret db >/dev/null
kubus down >/dev/null
kubus restore "${saved[-1]}" --replace >/dev/null
kubus up >/dev/null
expect "$(printf horse-battery | base64)" kubus get secret db -o json
expect 600 stat -c %a "$(kubus backup --to "$work/disk" | sed -n 's/^saved //p')"
say "passed"
