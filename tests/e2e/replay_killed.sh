#!/usr/bin/env bash
# Killed replays leave nothing behind and disturb neither the cluster nor the next replay.
# usage: replay_killed.sh [SEED [ROUNDS]]
source "$(dirname "$0")/lib.sh"
RANDOM=${1:-7}
rounds=${2:-8}

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
export TMPDIR=$work
config() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\ndata:\n  value: "%s"\n' "$1" "$2"; }
for value in 1 2 3; do kubus apply -f - < <(config a "$value") >/dev/null; done
supervised=$(cat "$KUBUS_STATE/run/status.json")
none_left() { ! pgrep -f "$work/kubus-replay-" && [[ -z $(find "$work" -maxdepth 1 -name 'kubus-replay-*') ]]; }
left() { ! none_left; }
# killed MS ARGUMENT…: starts a replay and kills it after about that time.
killed() {
  local ms=$((RANDOM % $1)) pid
  shift
  "$bin/kubus" replay "$@" >/dev/null 2>&1 &
  pid=$!
  pause "$((ms / 1000)).$(printf %03d $((ms % 1000)))"
  kill -9 "$pid" 2>/dev/null || true
  wait "$pid" 2>/dev/null || true
  eventually_gone 10 left || { say "after $ms ms of replay $*"; exit 1; }
}

for _ in $(seq "$rounds"); do
  killed 1500 --serve 127.0.0.1:0 --name past --speed step
  killed 1000 --republish night --speed step
  killed 200 --speed step
done

say "the cluster and the next replay are unaffected"
expect "events in" kubus replay --speed max -o none
"$bin/kubus" replay --republish night --speed step >"$work/night" 2>/dev/null &
night=$!
eventually 20 "replay.night" cat "$work/night"
kubus replay control night step 1 >/dev/null
eventually 20 '"played":1' kubus replay control night state
kill "$night"
wait "$night" || true
eventually_gone 10 left
kubus apply -f - < <(config a 4) >/dev/null
expect '"4"' kubus get cm a -o yaml
[[ $(cat "$KUBUS_STATE/run/status.json") == "$supervised" ]] || { say "FAILED: a component was started again"; exit 1; }
expect "consistent" kubus store check
say "ok"
