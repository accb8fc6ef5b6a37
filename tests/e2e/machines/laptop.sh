#!/usr/bin/env bash
# Without --api-address, `kubus` on a laptop turns to another machine of the control plane when that of its kubeconfig is gone.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

make_lan a b c user
on a kubus up --address 10.77.0.1 >/dev/null
read -ra join_plane < <(on a kubus token create --control-plane)
for host in b c; do expect "member     votes" on $host "${join_plane[@]}"; done
eventually 20 10.77.0.3 cat "$work/a/control-plane/machines.json"
on a kubus user create ann --role edit -n default --kubeconfig "$work/ann.yaml" >/dev/null
ann() { on user kubus --kubeconfig "$work/ann.yaml" "$@"; }
create() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1}}" | ann apply -f -; }

step "a stream moves to another machine"
ann events configmaps -f --since 1 >"$work/events" 2>&1 &
events=$!
expect before create before
eventually 20 before cat "$work/events"
on a kubus down >/dev/null
eventually 30 after create after
eventually 20 after cat "$work/events"
expect "the connection to the cluster was lost" cat "$work/events"

step "a silent machine is passed over"
cut_cable a eth0 lan
expect after ann get configmaps
on b kubus user delete ann >/dev/null
wait "$events" || true
expect revoked cat "$work/events"
