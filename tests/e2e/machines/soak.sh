#!/usr/bin/env bash
# Mixed work on three machines of a control plane, in rounds that leave nothing behind. Samples are taken after each round, and
# ../levels.py fails if one of them keeps growing. Its warm-up must cover the ten minutes for which the store keeps request ids.
# usage: soak.sh [MINUTES [FILE]]      default: 60; the file receives the samples
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
minutes=${1:-60} samples=${2:-$work/samples} round_seconds=30

# Each round uses the next machine's gateway, and names that no earlier round had.
k() { on user kubectl --kubeconfig "$work/kubeconfig" --cache-dir "$work/cache" --server "https://$server:6443" "$@"; }
request() { on user curl -fsS -m 60 --cacert "$work/pki/ca.crt" --cert "$work/pki/admin.crt" --key "$work/pki/admin.key" "https://$server:6443$1" "${@:2}"; }
put() { request "$1?fieldManager=soak&force=true" -X PATCH -H 'Content-Type: application/apply-patch+yaml' --data-binary @-; }
# define FIELD
define() {
  put /apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com <<YAML
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.example.com}, spec: {group: example.com,
 scope: Namespaced, names: {kind: Widget, plural: widgets}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema:
 {type: object, properties: {spec: {type: object, x-kubernetes-validations: [{rule: self.$1 > 0}], properties: {$1: {type: integer}}}}}}}]}}
YAML
}
# subscription NAMESPACE WATCHED-NAMESPACE KINDS
subscription() {
  echo "{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: soak, namespace: $1},
    spec: {namespaces: ['$2'], kinds: [$3], target: {type: Webhook, url: 'http://10.77.0.4:8080/$1'}}}"
}
# The Job's call leaves figures in new folders, so that they reach their limit early.
fill_namespace() {
  k apply -n "$name" -f - <<YAML
{apiVersion: v1, kind: Namespace, metadata: {name: $name, labels: {soak: round}}}
---
$(subscription "$name" "$name" widgets)
---
{apiVersion: v1, kind: Secret, metadata: {name: $name}, stringData: {word: $name}}
---
{apiVersion: v1, kind: Service, metadata: {name: $name}, spec: {selector: {job-name: $name}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $name}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: $name}, spec: {template: {spec: {restartPolicy: Never,
 volumes: [{name: data, persistentVolumeClaim: {claimName: $name}}, {name: key, secret: {secretName: $name}}],
 containers: [{name: c, image: "kubus.local/web:1",
 command: [/bin/sh, -c, "cat /key/word >/data/word && busybox wget -qO /dev/null http://shop.default && cat /data/word"],
 volumeMounts: [{name: data, mountPath: /data}, {name: key, mountPath: /key}]}]}}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: fails}, spec: {restartPolicy: Never,
 containers: [{name: c, image: "kubus.local/web:1", command: [/bin/sh, -c, "echo $name; exit 3"]}]}}
YAML
}
one_round() {
  local i
  fill_namespace
  # Ten watches end by their timeout. The clients of the other two disappear.
  request "/api/v1/pods?watch=1&timeoutSeconds=5&labelSelector=app!%3D$name-[1-10]" --parallel &
  local watches=$!
  request "/apis/example.com/v1/namespaces/$name/widgets?watch=1" -m 5 2>&1 &
  request "/history/v1/events?follow=true&namespace=$name" -m 5 2>&1 &
  k set env deployment/shop "GREETING=$name"
  for i in {1..5}; do
    define "size${round}x$i"
    eventually 30 "size${round}x$i" put_widget "$i"
  done
  k rollout status deployment/shop --timeout 120s
  k wait -n "$name" "job/$name" --for condition=Complete --timeout 120s
  expect "$name" k logs -n "$name" "job/$name"
  eventually 30 "$name from" k exec deployment/shop -- /bin/busybox wget -qO- http://shop/index.html
  eventually 30 "\"$name\"" tail -n 200 "$work/taken"
  request "/history/v1/{overview,timeline,events?last=50&kind=pods,state?kind=pods&at=-10s,diagnosis?kind=pod&namespace=$name&name=fails}"
  eventually 30 "$name" request "/history/v1/logs?namespace=$name&name=fails"
  request "/history/v1/usage?kind=deployment&namespace=default&name=shop"
  request "/{metrics,openapi/v3/apis/example.com/v1,api/v1/nodes/$host/proxy/metrics/cadvisor}"
  expect "$name" on "$host" kubus history deployment/shop
  on "$host" kubus why -A || (($? == 1))
  wait $watches
  wait
}
put_widget() {
  put "/apis/example.com/v1/namespaces/$name/widgets/w$1" <<<"{apiVersion: example.com/v1, kind: Widget, metadata: {name: w$1}, spec: {size${round}x$1: 1}}"
}
# Events would stay for an hour.
clear_round() {
  k delete namespaces -l soak --timeout 120s
  request /api/v1/namespaces/default/events -X DELETE
}
# Fills the history, and the replicated log with its fixed limit of 144 MiB, within ten minutes.
write_ballast() {
  while pause 2; do
    echo "{\"apiVersion\": \"v1\", \"kind\": \"ConfigMap\", \"metadata\": {\"name\": \"ballast\"},
      \"data\": {\"a\": \"$(head -c 300000 /dev/urandom | base64 -w 0)\"}}" | put /api/v1/namespaces/default/configmaps/ballast >/dev/null || true
  done
}
# sample HOST: prints lines of "NAME MEASURE VALUE". Memory is in KiB without mapped files, which count as disk.
sample() {
  local part pid descriptors
  while read -r part pid; do
    descriptors=("/proc/$pid/fd/"*)
    printf '%s\n' "$part pid $pid" "$part descriptors ${#descriptors[@]}"
    awk -v part="$part" '/^(RssAnon|VmSwap):/ { kib += $2 } /^Threads:/ { print part, "threads", $2 } END { print part, "memory", kib }' "/proc/$pid/status"
  done < <(echo "supervisor $(<"$work/$1/run/supervisor.pid")"; jq -r '.. | objects | select(.name and .pid) | "\(.name) \(.pid)"' "$work/$1/run/status.json")
  # du counts each file once, so kubelet/ is without the kept logs, usage and calls, and store/ without the replicated log. Those have a limit instead of a level.
  (cd "$work/$1" || exit; du -sxk -- kubelet/{kept,requests}/ store/log/ */ | awk '{ print $2, "disk", $1 }'; du -sx --inodes -- kubelet/{kept,requests}/ */ | awk '{ print $2, "files", $1 }') 2>/dev/null
  echo "machine processes $(processes_of "$1" | wc -l)"
  echo "machine mounts $(on "$1" cat /proc/self/mounts | wc -l)"
  echo "machine links $(on "$1" ip -o link | wc -l)"
  echo "machine rules $(on "$1" nft list ruleset 2>/dev/null | wc -l)"
}

make_lan a b c user
on a kubus up --address 10.77.0.1 --schedulable --keep-mib 32 --keep-changes-mib 32 --keep-volume-hours 0 --keep-log-mib 1 >/dev/null
read -ra join < <(on a kubus token create --control-plane --api-address $api)
for host in b c; do expect "member     votes" on $host "${join[@]}" --wait 180 --keep-log-mib 1; done
cp -r "$work/a/pki" "$work/a/kubeconfig" "$work"
on a kubus image import "$bin/../images/web.tar" >/dev/null
on user python3 "$here/../http_sink.py" 8080 "$work/taken" --address 10.77.0.4 2>"$work/sink.log" &
end_user() { processes_of user | xargs -r kill; }
trap 'end_lab end_user' EXIT
server=10.77.0.1
define size >/dev/null
subscription default '*' 'pods, problems' | k apply -f - -f "$here/../../../compose/examples/shop.yaml" >/dev/null
server=$api write_ballast &
ballast=$!
trap 'kill $ballast; end_lab end_user' EXIT

: >"$samples"
began=$SECONDS failed=0
for ((round = 0; SECONDS - began < minutes * 60; round++)); do
  next=$((SECONDS + round_seconds)) name=round-$round host=${hosts[round % 3]} server=10.77.0.$((round % 3 + 1))
  set +e # a condition would switch off `set -e` inside the round, and one failure shouldn't cost the samples of an hour
  for part in one_round clear_round; do
    (set -e; $part) >"$work/round" 2>"$work/errors"
    # shellcheck disable=SC2181
    (($? == 0)) || { step "FAILED: $name: $(grep -ah ^FAILED "$work/round"; tail -n 5 "$work/errors")"; failed=$((failed + 1)); }
  done
  pause $((next - SECONDS > 2 ? next - SECONDS : 2))
  for host in a b c; do sample $host | sed "s|^|$((SECONDS - began)) $host/|"; done >>"$samples"
  set -e
done
kill $ballast
trap 'end_lab end_user' EXIT
step "$round rounds, $failed failures; $(on a kubus status | grep history)"
"$here/../levels.py" "$samples"
((failed == 0))
