#!/usr/bin/env bash
# A plan predicts an automatic failover, the cut-off machine gives up its visitors, and the alert's command opens the lost writes.
[[ $EUID == 0 ]] && command -v keepalived >/dev/null && command -v ntfy >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/../pool_lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
source "$here/web.sh"
source "$here/site.sh"
declare -A address_of=([a]=10.77.0.1 [b]=10.77.0.2 [c]=10.77.0.3)
survivor=a
admin() { on "$survivor" kubus "$@"; }
phone() { on user curl -fs 'http://10.77.0.4/alerts/json?poll=1' | jq -r .message; }
health() { on user curl -s -m 5 -o /dev/null -w '%{http_code}' "http://${address_of[$1]}/.kubus/health"; }
standby() { admin get volumestandby data -o "jsonpath={$1}"; }
at_switch() { nsenter --net="$lab/lan.net" nft "$@"; }

make_lan a b c user
nsenter --net="$lab/user.net" ntfy serve --listen-http 10.77.0.4:80 --visitor-request-limit-burst 100000 >"$work/ntfy.log" 2>&1 &
admin up --address 10.77.0.1 --schedulable --pool 256Mi --ingress-address $front --allow-subscription-addresses 10.77.0.4/32 >/dev/null
read -ra join < <(admin token create --control-plane --api-address $api)
for host in b c; do on $host "${join[@]}" --pool 256Mi >/dev/null; done
start_site a b c
admin subscribe problems -A --ntfy http://10.77.0.4/alerts >/dev/null
eventually 60 holder one_holder $front a b c
old=$(holder $front a b c)
survivor=$(other "$old")
neighbours=("$survivor" "$(other "$old" "$survivor")")
admin cordon "${neighbours[@]}" >/dev/null
claim data 16Mi
admin apply -f - >/dev/null <<<"{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
  template: {metadata: {labels: {app: db}}, spec: {terminationGracePeriodSeconds: 0, volumes: [{name: data, persistentVolumeClaim: {claimName: data}}],
    containers: [{name: c, image: 'kubus.local/web:1', command: [sh, -c, 'echo start >>/data/starts; exec sleep 1000'],
      volumeMounts: [{name: data, mountPath: /data}]}]}}}}"
started db-0 1
admin uncordon "${neighbours[@]}" >/dev/null
admin annotate pvc data kubus.io/standby=automatic >/dev/null
eventually 90 "Current <30s <none> Armed" said get volumestandbys
new=$(standby .spec.nodeName)
volume=$(volume_of data)

step "the plan"
expect "would fail over to $new by itself" said plan lose "$old"
lacks "No Pod would serve" said plan lose "$old"
lacks "stop answering" said plan lose "$new"

step "a machine that is cut off gives up its visitors, although its kubelet hangs"
kubelet=$(pid_on "$old" kubelet)
kill -STOP "$kubelet"
peers="{ ${neighbours[0]}-eth0, ${neighbours[1]}-eth0 }"
at_switch "add table bridge cut; add chain bridge cut lose { type filter hook forward priority 0; }
  add rule bridge cut lose iifname $old-eth0 oifname $peers drop; add rule bridge cut lose oifname $old-eth0 iifname $peers drop"
on "$old" sh -c "echo lost >$work/$old/kubelet/pool/volumes/$volume/row"
eventually 30 503 health "$old"
eventually 10 "[]" holders $front "$old"
eventually 20 "[${neighbours[*]}]" answers http://$front

step "the alert"
eventually 60 "pvc/data went from $old to $new. The writes between" phone
lacks "kubus node failover" phone

step "a plan names the price, now that one more loss would end the majority"
eventually 90 Armed standby .status.automatic
expect "would stop answering within 15 seconds" said plan lose "$(standby .spec.nodeName)"
expect "the next waits until" standby .status.automaticMessage
expect "No failover runs without the control plane" said plan lose "$new"

step "the machine takes visitors again, and the alert's command opens its files"
at_switch delete table bridge cut
eventually 20 200 health "$old"
kill -CONT "$kubelet"
read -ra clone < <(phone | grep -oP 'run `?kubus \Kvolume clone .*? -n default')
eventually 90 "has lost" admin volume snapshots data
admin "${clone[@]}" >/dev/null
pod "${clone[3]}"
eventually 60 lost admin exec "${clone[3]}" -- cat /data/row
say passed
