#!/usr/bin/env bash
# The store's disk becomes full: the history gives way, writes are refused with the reason, deletes work while there is room for them, and reads always do. No
# acknowledged write is lost, even if the store is killed. Everything works again once there is room.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
mkdir -p "$KUBUS_STATE"
mount -t tmpfs -o size=600m kubus-fault "$KUBUS_STATE" || exit 77
trap 'rc=$?; set +e; kubus down >/dev/null 2>&1; ((rc == 0)) || tail -n 15 "$KUBUS_STATE"/logs/*.log; umount -l "$KUBUS_STATE"; (exit $rc); cleanup' EXIT

config() { printf '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"%s"},"data":{"v":"%s"}}' "$1" "$2"; }
free() { df --output=avail -m "$KUBUS_STATE/store" | tail -n 1; }
# fill_but N: fills the disk except for N MiB.
fill_but() { dd if=/dev/zero of="$KUBUS_STATE/store/filler" bs=1M count=$(($(free) - $1 + 1)) oflag=append conv=notrunc 2>/dev/null || true; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
expect created kubus create -f - < <(config before 1)
expect created kubus create -f - < <(config victim 1)

say "a warning comes first"
expect "ok; the store has room for" kubus get componentstatuses etcd-0
refuse "or the store will refuse writes" kubus doctor

say "little room: deletes only"
fill_but 100
# The store checks its disk when it writes.
write_probe() { kubus apply -f - 2>&1 < <(config probe $((++probes))) || true; }
probes=0
eventually 20 "only deletes are accepted" write_probe
refuse "only deletes are accepted" kubus create -f - < <(config late 1)
eventually 20 "it accepts only deletes" kubus status
expect deleted kubus delete configmap victim
expect '"v": "1"' kubus get configmap before -o json
refuse "not found" kubus get configmap late

say "creates work once there is room, even if nothing was written meanwhile"
rm "$KUBUS_STATE/store/filler"
eventually 20 "configmap/probe " write_probe
expect created kubus create -f - < <(config more 1)

say "no room at all during writes: they are refused, and nothing is lost"
begin_history 8
eventually 30 object- kubus events configmaps -n faults --since 1 -o line
pause 2
fill_but 0
eventually 10 "full" write_probe
eventually 10 "all writes are refused: the store is full" kubus status
refuse "the store is full" kubus doctor
expect '"v": "1"' kubus get configmap before -o json

say "a store killed on a full disk restarts with all its data"
kill_component store
eventually 20 '"v": "1"' kubus get configmap before -o json
eventually 20 "restarts 1" kubus status
refuse "" kubus create -f - < <(config late 1)

say "everything works once there is room"
create_after() { kubus create -f - < <(config after 1); }
rm "$KUBUS_STATE/store/filler"
eventually 20 created create_after
end_history
refuse "not found" kubus get configmap late
kill_component store
eventually 20 '"v": "1"' kubus get configmap after -o json

# These come last, because the recorded history above is read from the first revision.
say "the history gives way, and a Problem says so"
large() { config large "$(head -c 700000 /dev/urandom | base64 -w0)" | kubus apply -f - 2>&1; }
for _ in {1..90}; do expect large large; done
# Only the history's 80 MiB can bring the disk back above the 128 MiB that writes need.
fill_but 115
eventually 30 "the history is shortened" kubus get clusterproblems
has_room() { (($(free) > 128)) && echo yes; }
eventually 30 yes has_room
eventually 30 large large
rm "$KUBUS_STATE/store/filler"

say "a cluster starts on a disk without any room, and frees some"
for _ in {1..90}; do eventually 10 large large; done
kubus down >/dev/null
fill_but 0
expect "ready after" kubus up
some_room() { (($(free) > 48)) && echo yes; }
eventually 30 yes some_room
eventually 10 deleted kubus delete configmap large
rm "$KUBUS_STATE/store/filler"
say "ok"
