#!/usr/bin/env bash
# The commands around a standby: Compose, planned switches, a failover from a laptop, and what must not overlook the copy.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b
admin() { on a kubus "$@"; }
# as USER ARGUMENT…: through the gateway.
as() { on a env -u KUBUS_STATE KUBECONFIG="$work/$1.yaml" kubus "${@:2}" </dev/null; }
# answer TEXT: types it into the terminal of a failover.
answer() { on a env -u KUBUS_STATE KUBECONFIG="$work/ops.yaml" script -qec "kubus node failover b" /dev/null <<<"$1"; }
standby() { admin get volumestandby data -o 'jsonpath={.spec.source} {.spec.nodeName} {.status.phase} {.status.message}'; }
rows() { admin exec deployment/db -- cat /data/rows; }
write() { admin exec deployment/db -- sh -c "echo $1 >>/data/rows"; }
# up FIELD: releases the project with that field of its volume.
up() {
  echo "{name: default, volumes: {data: {x-kubus-size: 16m, $1}}, services: {db: {image: 'kubus.local/web:1', init: true,
    command: [-c, 'exec sleep 1000'], volumes: ['data:/data']}}}" >"$work/compose.yaml"
  as ann compose -f "$work/compose.yaml" up --timeout 90
}

admin up --address 10.77.0.1 --schedulable --pool 256Mi >/dev/null
read -ra join < <(admin token create)
on b "${join[@]}" --pool 256Mi >/dev/null
admin image import "$bin/../images/web.tar" >/dev/null
admin user create ann --role edit -n default --kubeconfig "$work/ann.yaml" >/dev/null
admin user create ops --role cluster-admin --kubeconfig "$work/ops.yaml" >/dev/null
admin cordon a >/dev/null
claim plain 1Mi local
pod plain
up "x-kubus-class: snapshots" >/dev/null
started plain 1
admin uncordon a >/dev/null
write first
backup=$work/backups
admin backup --volumes --to "$backup" >/dev/null

say "without a standby, the commands say so"
refuse "there is no node typo" as ops node failover typo
refuse "not found" as ops node switchover typo
refuse "no claim on b has a copy" as ops node failover b
refuse "pvc/data in default has no standby" as ops volume move data
refuse "run it on a machine of the cluster" on a kubus node remove b --kubeconfig "$work/ops.yaml"

say "a line in the Compose file adds one, and a working node switches without a loss"
up "x-kubus-standby: true" >/dev/null
eventually 90 "b a Current" standby
refuse "kubus node switchover b" as ops node failover b --yes
refuse "kubus node switchover b" admin node remove b
refuse forbidden as ann node failover b --yes
write second
expect "from b to a" as ops node switchover b
expect second rows
started plain 1
eventually 90 "a b Current" standby
expect "No failover runs without the control plane" said plan lose a
expect "from a to b" as ops drain a --volumes --ignore-daemonsets
admin uncordon a >/dev/null
eventually 90 "b a Current" standby
lacks moved- admin get pv

say "a failover announces its loss, and asks"
cut_cable b eth0 lan
on b sh -c "echo lost >>$work/b/kubelet/pool/volumes/$(volume_of data)/rows"
refuse "pvc/data in default: the copy on a is from" as ops node failover b
refuse "pvc/plain in default has no copy" as ops node failover b
refuse "not confirmed" answer n
expect "is ready on a" answer y
equal $'first\nsecond' rows
lacks created as ops node failover b

say "only a name chooses the old files"
plug_cable b eth0 lan
eventually 90 "has lost" as ann volume snapshots data
aside=$(as ann volume snapshots data | awk '/SetAside/ { print $1 }')
as ann volume clone data old --at "$aside" >/dev/null
pod old
eventually 60 lost admin exec old -- cat /data/rows
eventually 90 "a b Current" standby
write third
expect "from a to b" as ops volume move data
lacks "$aside" as ann volume clone data earlier --at "$(admin get localsnapshot "$aside" -o 'jsonpath={.status.time}')"

say "no removal or restore passes over the copy, and a removed node can fail over"
eventually 90 "b a Current" standby
admin delete pod/old pvc/old pvc/earlier >/dev/null
kill_host b eth0 lan
expect "kubus node failover b" admin node remove b --lost
refuse "kubus node failover b" admin restore "$backup"/*.kubus --claim data --node a --replace
expect "pvc/data in default: left alone" admin restore --lost b
expect "is ready on a" as ops node failover b --yes
equal $'first\nsecond\nthird' rows

say "the standby ends with its line"
eventually 20 Unplaced standby
up "" >/dev/null
eventually_gone 20 admin get volumestandby data
say passed
