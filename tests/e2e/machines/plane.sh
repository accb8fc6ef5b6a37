# shellcheck shell=bash disable=SC2154
# A control plane on the machines a, b and c, the node n, and a user who writes. Source it after lab.sh.
api=10.77.0.100

# make_plane: creates the machines; start_plane: the cluster. The node joins while there is one machine.
make_plane() { make_lan a b c n user; }
start_plane() {
  on a kubus up --address 10.77.0.1 "$@" >/dev/null
  read -ra join_node < <(on a kubus token create)
  on n "${join_node[@]}" >/dev/null
  read -ra join_plane < <(on a kubus token create --control-plane --api-address $api)
  local host
  for host in b c; do expect "member     votes" on $host "${join_plane[@]}"; done
  cp -r "$work/a/pki" "$work/a/kubeconfig" "$work"
}
step() { say "[$SECONDS s] $*"; }
# leader HOST: the leader as seen from there. other HOST…: a machine of the control plane that is none of these.
leader() { on "$1" kubus member list | awk '$3 == "leader" { print $1; found = 1 } END { exit !found }'; }
other() { printf '%s\n' a b c | grep -vxF "$(printf '%s\n' "$@")" | sed -n 1p; }
followers() { on "$1" kubus member list | grep -c follower; }
# leading_controllers: the machine whose controllers lead.
leading_controllers() { on a kubus get lease kube-controller-manager -n kube-system -o json | jq -r '.spec.holderIdentity | sub(".*@"; "")'; }
# power_off HOST, power_on HOST
power_off() { kill_host "$1" eth0 lan; }
power_on() {
  make_host "$1"
  connect "$1" eth0 lan "10.77.0.$(tr abc 123 <<<"$1")/24"
}
# as_user ARGUMENT…: kubectl on the user's machine.
as_user() { on user kubectl --kubeconfig "$work/kubeconfig" --cache-dir "$work/cache" --request-timeout 10s "$@"; }
start_writes() {
  touch "$work/acknowledged"
  on user "$(realpath "$(dirname "${BASH_SOURCE[0]}")/../write_load.py")" $api:6443 "$work/pki" "$work" >"$work/writes" &
  writes_pid=$!
  more_writes
}
# more_writes: waits until ten further writes are acknowledged.
more_writes() { eventually 30 more awk -v n="$(($(wc -l <"$work/acknowledged") + 10))" 'NR == n { print "more" }' "$work/acknowledged"; }
stop_writes() {
  more_writes
  touch "$work/writes.stop"
  wait "$writes_pid"
  rm "$work/writes.stop"
  step "$(cat "$work/writes")"
  expect ", 0 failed" cat "$work/writes"
}
# check_writes HOST: every acknowledged write is there.
check_writes() {
  on "$1" kubus get configmaps -l load | awk '{ print $1 }' | sort >"$work/stored"
  diff /dev/null <(sort "$work/acknowledged" | comm -23 - "$work/stored")
}
