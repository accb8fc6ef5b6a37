#!/usr/bin/env bash
# A control plane on three machines is upgraded, switched off, repaired, reduced and restored. Too long for `tests/run`.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

make_plane
for host in a b c n; do install_on $host 7.3.0; done
start_plane

step "an upgrade from the second machine"
install_on b 7.4.0
start_writes
on b kubus up --restart >/dev/null
refuse "b runs Kubus 7.4.0 already" on c kubus upgrade
expect "b control plane 7.4.0" tr -s ' ' < <(on c kubus version --timeout 30s)
on b kubus upgrade
stop_writes
for host in a b c n; do expect 7.4.0 on $host kubus --version; done
equal "n node 7.4.0" awk '$2 == "node" { print $1, $2, $3 }' < <(on user kubus version --timeout 30s --kubeconfig "$work/kubeconfig")
on c kubus upgrade | expect 4 grep -c "up to date"

step "nodes leave a machine that can't reach the others"
for number in 1 2; do on c ip route add blackhole 10.77.0.$number; done
eventually_gone 30 on n bash -c 'exec 3<>/dev/tcp/10.77.0.3/4223'
for number in 1 2; do on c ip route delete blackhole 10.77.0.$number; done
eventually 30 nats-nodes on c kubus status
eventually 30 2 followers c

step "all are switched off; two return, the first later"
for host in a b c; do on $host kubus down --force >/dev/null; done
expect "waits for a majority" on c kubus up
expect "member     votes" on b kubus up
expect "member     votes" on a kubus up
check_writes a

step "a member gets a new copy, and renews the CA"
on c kubus down --force >/dev/null
rm -r "$work/c/store" "$work/c/pki/ca.crt"
expect "member     votes" on c kubus up
eventually 20 2 followers c
expect Ready as_user --server https://10.77.0.3:6443 get nodes

step "the first machine is removed while it runs, and joins as a node"
on c kubus backup "$work/backup.kubus" >/dev/null
start_writes
expect removed on b kubus node remove a
stop_writes
refuse "no longer part of the control plane" on a kubus up
refuse "not found" on b kubus get node a
# The token is from the time when a was the only machine of the control plane.
expect "a is Ready" on a "${join_node[@]/10.77.0.1/10.77.0.3}"

step "a restore"
for host in b c; do on $host kubus down --force >/dev/null; done
on c kubus restore "$work/backup.kubus" --replace
touch -d yesterday "$work/c/control-plane/restored"
refuse "requested more than an hour ago" on c kubus up
touch "$work/c/control-plane/restored"
expect "member     votes" on c kubus up
refuse "recovered or restored on c" on b kubus up
expect removed on c kubus node remove b --lost
read -ra join_plane < <(on c kubus token create --control-plane)
expect "member     votes" on b "${join_plane[@]}"
expect "n labeled" as_user label node n a=b
step "ok"
