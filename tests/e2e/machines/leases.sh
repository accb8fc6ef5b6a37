#!/usr/bin/env bash
# An automatic failover: no single loss but the source's stops a database, and a cut-off source stops before its successor starts.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"

admin() { on a kubus "$@"; }
standby() { admin get volumestandby data -o 'jsonpath={.spec.source} {.spec.nodeName} {.status.automatic} {.status.automaticMessage}'; }
pod_state() { admin get pod db-0 -o 'jsonpath={.spec.nodeName} {.status.phase} {.status.containerStatuses[0].restartCount}'; }
pod_address() { admin get pod db-0 -o 'jsonpath={.status.podIP}'; }
# keep_writing ADDRESS: writes the time over one connection from b, and records the acknowledged ones.
keep_writing() {
  # shellcheck disable=SC2016
  on b bash -c 'exec 3<>"/dev/tcp/$0/5432"; while [[ -d $1 ]] && echo "$EPOCHSECONDS" >&3 && read -r row <&3; do echo "$row"; sleep 0.2; done' \
    "$1" "$work" >"$work/acknowledged" 2>/dev/null &
}
last_acknowledged() { tail -n 1 "$work/acknowledged"; }
# outlasts_lease: writes are still acknowledged when a lease from before now has ended.
outlasts_lease() {
  local end=$((EPOCHSECONDS + 18))
  eventually 40 yes awk -v end=$end '$1 >= end { print "yes"; exit }' "$work/acknowledged"
  equal "" awk 'NR > 1 && $1 - last > 5 { print "a pause from " last " to " $1 } { last = $1 }' "$work/acknowledged"
}

make_lan a b c
admin up --address 10.77.0.1 >/dev/null
read -ra join < <(admin token create)
on b "${join[@]}" --pool 256Mi >/dev/null
admin image import "$bin/../images/web.tar" >/dev/null
claim data 20Mi
admin annotate pvc data kubus.io/standby=automatic >/dev/null
admin apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
        - name: c
          image: kubus.local/web:1
          command: [busybox, nc, -ll, -p, "5432", -e, sh, -c, 'while read -r row; do echo $row >>/data/rows; echo $row; done']
          livenessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, initialDelaySeconds: 3}
          volumeMounts: [{name: data, mountPath: /data}]
YAML
eventually 60 "b Running 0" pod_state
on c "${join[@]}" --pool 256Mi >/dev/null
eventually 90 "b c Armed" standby
keep_writing "$(pod_address)"

say "it runs without the control plane, also if both kubelets restart"
cut_cable a eth0 lan
kill -TERM "$(pid_on b kubelet)"
kill -KILL "$(pid_on c kubelet)"
outlasts_lease
plug_cable a eth0 lan
eventually 90 "b c Armed" standby

say "it runs without the standby"
cut_cable c eth0 lan
outlasts_lease
expect "b c Suspended node c is silent" standby
plug_cable c eth0 lan
eventually 90 "b c Armed" standby
equal "b Running 0" pod_state
equal "" admin get volumemoves -o name

say "the fence needs neither the kubelet nor the machine's ruleset"
kubelet=$(pid_on b kubelet)
cut_cable b eth0 lan
kill -STOP "$kubelet"
on b nft flush ruleset
eventually 60 "c Running 0" pod_state
started=$(date -d "$(admin get pod db-0 -o 'jsonpath={.status.containerStatuses[0].state.running.startedAt}')" +%s)
copied=$(admin exec db-0 -- cat /data/rows | tail -n 1)
last=$(last_acknowledged)
say "the copy ends at $copied, b has acknowledged until $last, and c has started at $started"
refuse "the lease of pvc/data in default has ended" on b kubus doctor
((last < started)) || fail "two copies have acknowledged writes at once"
((last - copied <= 15)) || fail "more than 15 seconds are lost"

say "the old machine sets the lost writes aside, and becomes the standby"
kill -CONT "$kubelet"
plug_cable b eth0 lan
eventually 120 "c b Armed" standby
equal "$last" last_acknowledged
expect "$last" on b sh -c "cat $work/b/kubelet/pool/snapshots/*/*/rows"

say "a Pod that no fence can hold makes it manual, and still runs"
admin patch statefulset db -p '{"spec": {"template": {"spec": {"hostNetwork": true}}}}' >/dev/null
eventually 60 "c b Refused pod/db-0 uses hostNetwork" standby
eventually 60 10.77.0.3 pod_address
eventually 60 "c Running 0" pod_state
say passed
