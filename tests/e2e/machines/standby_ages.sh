#!/usr/bin/env bash
# Tables, explanations, plans, metrics and alerts show the age of a standby's copy, also after its source has died.
[[ $EUID == 0 ]] && command -v ntfy >/dev/null || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b phone
admin() { on a kubus "$@"; }
phone() { on phone curl -fs 'http://10.77.0.3/alerts/json?poll=1' | jq -r .message; }
# metrics USER NODE
metrics() { on a kubectl --kubeconfig "$work/$1" --cache-dir "$work/cache" get --raw "/metrics?component=kubelet&node=$2"; }
# age_is NODE CONDITION
age_is() { metrics vic "$1" | awk '/^kubus_standby_copy_age_seconds/ { print $2 }' | jq ". $2"; }

nsenter --net="$lab/phone.net" ntfy serve --listen-http 10.77.0.3:80 --visitor-request-limit-burst 100000 >"$work/ntfy.log" 2>&1 &
admin up --address 10.77.0.1 --pool 512Mi --allow-subscription-addresses 10.77.0.3/32 >/dev/null
read -ra join < <(admin token create)
on b "${join[@]}" --pool 512Mi >/dev/null
admin image import "$bin/../images/web.tar" >/dev/null
admin user create vic --role view --kubeconfig "$work/vic" >/dev/null
admin user create ann --role view -n kube-public --kubeconfig "$work/ann" >/dev/null
admin subscribe problems -A --ntfy http://10.77.0.3/alerts >/dev/null
admin cordon a >/dev/null
claim data 40Mi
admin apply -f - >/dev/null <<<"{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {terminationGracePeriodSeconds: 0, volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],
    containers: [{name: c, image: 'kubus.local/web:1', command: [sh, -c, 'echo start >>/data/starts; exec sleep 1000'],
      volumeMounts: [{name: data, mountPath: /data}]}]}}}}"
started db-0 1
admin uncordon a >/dev/null
admin annotate pvc data kubus.io/standby=true >/dev/null

say "a current copy"
eventually 90 "b a Current <30s" said get volumestandbys
for node in a b; do eventually 10 true age_is $node '< 30'; done
lacks 'volumestandby=' metrics ann a
expect "on a has a copy that is less than 30 seconds old" said why statefulset/db
expect "30 seconds old; \`kubus node failover b" said plan lose b
lacks "only copy" said plan lose b
expect "would lose its copy" said plan lose a
expect "would move to a" said plan drain b --volumes
lacks standby said plan drain b --volumes
lacks "last copy" said plan delete volumestandby/data

say "a dead source"
kill_host b eth0 lan
eventually 120 "kubus node failover b" phone
expect "The standby of pvc/data in default is" phone
for object in node/b pvc/data pod/db-0 statefulset/db volumestandby/data -A; do expect "kubus node failover b" said why "$object"; done
for object in volumestandby/data node/a; do
  expect "last copy" said plan delete $object
  expect "last copy" said delete $object --dry-run=server
done
expect "last copy" said plan lose a
eventually 30 true age_is a '> 20'

say "its failover"
admin node failover b --yes >/dev/null
expect "have failed over" said why "$(admin get volumemoves -o name)"
eventually 20 "No node suits its standby" said why pvc/data
lacks 'role="standby"' metrics vic a
say passed
