#!/usr/bin/env bash
# Altered bytes on the store's disk. In the middle of the journal, the store refuses to start and names file and offset. At its torn end,
# no acknowledged write is lost. In the tables, replies are correct, or the store reports the damage.
source "$(dirname "$0")/lib.sh"
store=$KUBUS_STATE/store

config() { printf '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"%s"},"data":{"v":"%s"}}\n' "$1" "$2"; }
# try_store DIR TEXT: runs only the store on a copy of its files, until it prints the text. Its output goes to $work/said.
try_store() {
  "$bin/kubus-store" --credentials "$KUBUS_STATE/credentials/store.json" --state "$1" >"$work/said" 2>&1 &
  local pid=$!
  eventually 60 "$2" cat "$work/said"
  kill "$pid" 2>/dev/null || true
  wait "$pid" || true
}

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
for i in 1 2 3 4 5 6; do expect created kubus create -f - < <(config "c$i" "value-$i-$seed-mark"); done
# The files as after a kill: the last batches are only in the journal.
for i in 7 8 9; do config "c$i" "value-$i-$seed-mark"; done | kubus create -f - >/dev/null
kill -STOP "$(pid_of store)"
cp -a "$store" "$work/disk"
kill -CONT "$(pid_of store)"
segment=$(ls "$work"/disk/journal/*.seg | tail -n 1)
# Later requests follow this one: damage to the last batch would look like a torn end.
at=$(offset_of "$segment" "value-6-$seed-mark")

say "an altered byte in the middle of the journal"
cp -a "$work/disk" "$work/middle"
rm -rf "$work/middle/tables"
flip "$work/middle/journal/${segment##*/}" "$at"
try_store "$work/middle" " at offset"
grep -q "${segment##*/}.* at offset" "$work/said" || { say "FAILED: it says: $(cat "$work/said")"; exit 1; }
say "  $(grep -o "[0-9]*\.seg.*" "$work/said" | head -n 1)"

say "a torn end of the journal"
cp -a "$work/disk" "$work/tail"
end=$(python3 -c "
import sys
bytes_ = open('$segment', 'rb').read().rstrip(b'\0')
print(len(bytes_) + 64)")
flip "$work/tail/journal/${segment##*/}" "$end"
try_store "$work/tail" "serving from revision"

say "altered bytes in the tables"
kubus down >/dev/null
cp -a "$store" "$work/whole"
size=$(stat -c %s "$work/whole/tables/data.mdb")
told=0 right=0
for round in 1 2 3 4 5 6; do
  rm -rf "$store"
  cp -a "$work/whole" "$store"
  case $round in
    1) where=$(offset_of "$store/tables/data.mdb" "value-1-$seed-mark") ;;
    2) where=$(($(offset_of "$store/tables/data.mdb" "value-2-$seed-mark") + 3)) ;;
    *) where=$(((RANDOM * 32768 + RANDOM) % size)) ;;
  esac
  flip "$store/tables/data.mdb" "$where"
  if kubus up --wait 8 >"$work/said" 2>&1; then
    wrong=0
    for i in 1 2 3 4 5 6 7 8 9; do
      value=$(kubus get configmap "c$i" -o json 2>"$work/error" | sed -n 's/ *"v": "\(.*\)".*/\1/p') || true
      [[ $value == "value-$i-$seed-mark" ]] && continue
      grep -q "damaged" "$work/error" "$KUBUS_STATE/logs/store.log" || { wrong=1; say "FAILED: offset $where: c$i is \"$value\" and no damage was reported: $(cat "$work/error")"; }
    done
    ((wrong == 0)) || exit 1
    right=$((right + 1))
  else
    grep -q "damaged" "$work/said" "$KUBUS_STATE/logs/store.log" || { say "FAILED: offset $where: $(tail -n 3 "$KUBUS_STATE/logs/store.log")"; exit 1; }
    told=$((told + 1))
  fi
  kubus down >/dev/null 2>&1 || true
done
say "ok: damage reported $told times at the start; $right times, all reads were correct or reported it"
