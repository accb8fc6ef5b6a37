#!/usr/bin/env bash
# Faults in the network between a client's machine and the cluster: the client runs in a network namespace behind a veth pair, where some
# packets are lost, and then all for a while. Its history must be valid and complete.
# CUT: length of the interruption in seconds.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
cut=${CUT:-15}
far=kubus-far-$$
here=10.251.$((seed % 200 + 1)).1 there=10.251.$((seed % 200 + 1)).2
trap 'rc=$?; set +e; kill "${history:-}" 2>/dev/null; nft delete table inet "${far//-/_}" 2>/dev/null; ip netns del "$far" 2>/dev/null; (exit $rc); cleanup' EXIT
ip netns add "$far" || exit 77
ip link add "kf$$" type veth peer name eth0 netns "$far" || exit 77
ip addr add "$here/30" dev "kf$$" && ip link set "kf$$" up
ip -n "$far" addr add "$there/30" dev eth0 && ip -n "$far" link set eth0 up && ip -n "$far" link set lo up
# lose EXPRESSION: drops matching packets in both directions; "" matches all.
lose() {
  nft -f - <<NFT
table inet ${far//-/_} {
  chain in { type filter hook input priority 0; iifname "kf$$" $1 drop; }
  chain out { type filter hook output priority 0; oifname "kf$$" $1 drop; }
}
NFT
}
heal() { nft delete table inet "${far//-/_}"; }

kubus up --hollow 2 --listen "$here" --api-port 0 --bus-port 0 >/dev/null
expect created kubus create -f - < <(deployment web 2)
say "a client on another machine; packets are lost, then all of them for $cut s"
ip netns exec "$far" "$bin/history-load" run "$KUBUS_STATE/credentials/admin.json" $((cut + 12)) "$seed" "$work/history" >"$work/judgement" 2>&1 &
history=$!
pause 3
lose "numgen random mod 100 < 5"
pause 4
heal
lose ""
pause "$cut"
heal
end_history
settles web 2 30
# Before the cluster loses its address.
"$rest" "$bin/kubus"
kubus down --force >/dev/null
say "ok"
