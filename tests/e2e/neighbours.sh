#!/usr/bin/env bash
# Clusters with equal names on one machine have their own ports, address ranges and nftables rules. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
a=$work/a b=$work/b control=$work/control other=$work/other
squatters=()
stop_all() {
  local rc=$?
  set +e
  ((${#squatters[@]} == 0)) || kill "${squatters[@]}" 2>/dev/null
  for state in "$a" "$b" "$control" "$other"; do kubus down --force --state "$state" >/dev/null 2>&1; done
  ((rc == 0)) || tail -n 5 "$work"/*/logs/*.log
  (exit $rc)
  cleanup
}
trap stop_all EXIT

# config STATE FIELD
config() { python3 -c 'import json, sys; print(json.load(open(sys.argv[1] + "/config.json"))[sys.argv[2]])' "$1" "$2"; }
# component STATE NAME: its process id
component() { sed -n "s/.*\"name\":\"$2\",\"pid\":\([0-9]*\).*/\1/p" "$1/run/status.json"; }
# squat PORT: another program listens on that port.
squat() {
  python3 -c 'import signal, socket, sys
s = socket.socket(); s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind(("127.0.0.1", int(sys.argv[1]))); s.listen(); print("listens", flush=True); signal.pause()' "$1" >"$work/squatter" &
  squatters+=($!)
  eventually 10 listens cat "$work/squatter"
}

say "two clusters with equal names start at the same moment"
http_proxy=http://127.0.0.1:9 kubus up --state "$a" --wait 120 >"$work/a.txt" 2>&1 &
first=$!
kubus up --state "$b" --wait 120 >"$work/b.txt" 2>&1 || { cat "$work/b.txt"; exit 1; }
wait "$first" || { cat "$work/a.txt"; exit 1; }
for field in busPort apiPort podCIDR serviceCIDR; do
  [[ $(config "$a" $field) != "$(config "$b" $field)" ]] || { say "FAILED: both have $field $(config "$a" $field)"; exit 1; }
done

say "only the container runtime uses HTTP proxies"
has_proxy() { tr '\0' '\n' <"/proc/$(component "$a" "$1")/environ" | grep -q ^http_proxy=; }
has_proxy containerd || { say "FAILED: containerd has no http_proxy"; exit 1; }
for name in kubelet gateway store; do
  ! has_proxy "$name" || { say "FAILED: $name has http_proxy"; exit 1; }
done

say "the other cluster's Services still answer after one was stopped"
service=$(kubus get service kubernetes --state "$a" -o json | sed -n 's/.*"clusterIP": "\([^"]*\)".*/\1/p' | head -n 1)
eventually 20 ok curl -sk --max-time 3 "https://$service/readyz"
expect stopped kubus down --force --state "$b"
expect ok curl -sk --max-time 3 "https://$service/readyz"
ln -s "$a" "$work/link"
eventually 20 "add table ip " head -n 1 "$a/proxy/rules.nft"
table=$(sed -n '1s/^add //p' "$a/proxy/rules.nft")
expect "$table" nft list tables
expect stopped kubus down --force --state "$work/link"
lacks "$table" nft list tables

say "an error names a port that was taken meanwhile; it can be changed"
kubus up --no-node --state "$control" --api-port 0 --bus-port 0 >/dev/null
kubus down --force --state "$control" >/dev/null
port=$(config "$control" busPort)
squat "$port"
refuse "port $port of the bus is in use by another program; stop it, or choose another port with --bus-port" \
  kubus up --state "$control"
expect ready kubus up --state "$control" --bus-port 0
expect default kubus get namespaces --state "$control"
taken=$(config "$control" busPort)
expect "port $taken is in use; the bus takes" kubus up --no-node --state "$other" --bus-port "$taken" --api-port 0
refuse "port $taken of the bus is in use by the cluster in $control" kubus up --state "$other" --bus-port "$taken"
expect default kubus get namespaces --state "$other"
say "ok"
