#!/usr/bin/env bash
# Subscribers stop reading while 512 writers create objects, on a machine with 2 GiB: programs there and on another machine, a suspended
# `kubus events` and the gateway. The servers close them before they would delay the store, and keep all who read.
# WRITES: the number of objects, of 1 KiB each.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"

# The limit needs a cgroup below this process's. Where there can't be one, the servers' peak memory is still checked.
cgroup=/sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)/stalled-$$
mkdir "$cgroup" 2>/dev/null && echo $((2 << 30)) >"$cgroup/memory.limit_in_bytes" || cgroup=
frozen=()
end() {
  kill -CONT "${frozen[@]}" 2>/dev/null
  kill "${frozen[@]:0:1}" 2>/dev/null
  processes_of user | xargs -r kill
  [[ -z $cgroup ]] || { on a kubus down --force >/dev/null; rmdir "$cgroup"; }
}
trap 'end_lab end' EXIT
peak_mib() { awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/$(pid_on a "$1")/status"; }
closed_by() { grep "Slow Consumer Detected" "$work/a/logs/$1.log" | grep -o "cid:[0-9]*" | sort -u | wc -l; }
check() { (($1)) || { say "FAILED: not true: $1"; exit 1; }; }

make_lan a user
(
  [[ -z $cgroup ]] || echo $BASHPID >"$cgroup/cgroup.procs"
  on a kubus up --no-node --name lab --address 10.77.0.1
  on a kubus token create
  on a kubus user create reader --may watch:configmaps --out "$work/reader.json"
) >/dev/null
eventually 20 reader cat "$work/a/bus/nodes.conf"
stall() { exec nsenter --net="$lab/$1.net" "$here/stalled_subscriber.py" "$work/reader.json" "$2" 'kubus.lab.event._.configmaps.*.*' "${@:3}"; }
stall a 127.0.0.1:4222 4 >"$work/local" &
stall user 10.77.0.1:4223 2 "$work/a/pki/ca.crt" >"$work/remote" &
KUBUS_STATE=$work/a nsenter --net="$lab/a.net" "$bin/kubus" events configmaps -A -f --since 1 -o line >"$work/events" &
frozen=($! "$(pid_on a gateway)")
disown
on a curl -sN --cacert "$work/a/pki/ca.crt" --cert "$work/a/pki/admin.crt" --key "$work/a/pki/admin.key" \
  "https://127.0.0.1:6443/api/v1/configmaps?watch=1&fieldSelector=metadata.name=last" >"$work/watch" &
for side in local remote; do eventually 20 subscribed cat "$work/$side"; done
on a kubus create -f - >/dev/null <<<"{apiVersion: v1, kind: ConfigMap, metadata: {name: last}}"
eventually 20 ADDED cat "$work/watch"
eventually 20 last cat "$work/events"
lost_before=$(cat "$work"/a/logs/{store,controllers,scheduler}.log | grep -c "connection was lost" || true)

kill -STOP "${frozen[@]}"
on a "$bin/store-load" "$work/a/credentials/admin.json" fill "${WRITES:-60000}"
eventually 20 6 closed_by nats-server
eventually 20 2 closed_by nats-nodes
kill -CONT "${frozen[1]}" 2>/dev/null || true # on a slow machine the supervisor has replaced it
kill -KILL "${frozen[0]}"

main=$(peak_mib nats-server) nodes=$(peak_mib nats-nodes)
say "peak memory: the main server $main MiB, the server for other machines $nodes MiB"
check "$main + $nodes < 768"
# The server delays the store once half of max_pending waits for one connection: it has never had that much.
check "$main < $(sed -n 's/^max_pending: //p' "$work/a/bus/nats-server.conf") / 2 >> 20"
check "$(cat "$work"/a/logs/{store,controllers,scheduler}.log | grep -c "connection was lost") == $lost_before"
refuse "" grep -i "leafnode connection closed" "$work/a/logs/nats-nodes.log"
refuse "" grep "Producer was stalled\|Readloop processing time" "$work/a/logs/nats-server.log"
say "ok"
