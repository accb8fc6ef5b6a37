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
# has_closed SERVER COUNT: prints "yes" if it has closed at least so many clients for not reading, or else their number.
has_closed() {
  local closed
  closed=$(grep "Slow Consumer Detected" "$work/a/logs/$1.log" | grep -o "cid:[0-9]*" | sort -u | wc -l)
  if ((closed >= $2)); then echo yes; else echo "$closed"; fi
}
losses() { grep -ci "connection was lost\|leafnode connection closed" "$work/a/logs/$1.log" || true; }
check() { (($1)) || { say "FAILED: not true: $1"; exit 1; }; }

make_lan a user
(
  [[ -z $cgroup ]] || echo $BASHPID >"$cgroup/cgroup.procs"
  on a kubus up --no-node --name lab --address 10.77.0.1
  on a kubus token create
  on a kubus user create reader --may watch:configmaps --out "$work/reader.json"
) >/dev/null
eventually 60 reader cat "$work/a/bus/nodes.conf"
stall() { exec nsenter --net="$lab/$1.net" "$here/stalled_subscriber.py" "$work/reader.json" "$2" 'kubus.lab.event._.configmaps.*.*' "${@:3}"; }
stall a 127.0.0.1:4222 4 >"$work/local" &
stall user 10.77.0.1:4223 2 "$work/a/pki/ca.crt" >"$work/remote" &
KUBUS_STATE=$work/a nsenter --net="$lab/a.net" "$bin/kubus" events configmaps -A -f --since 1 -o line >"$work/events" &
frozen=($! "$(pid_on a gateway)")
disown
on a curl -sN --cacert "$work/a/pki/ca.crt" --cert "$work/a/pki/admin.crt" --key "$work/a/pki/admin.key" \
  "https://127.0.0.1:6443/api/v1/configmaps?watch=1&fieldSelector=metadata.name=last" >"$work/watch" &
for side in local remote; do eventually 60 subscribed cat "$work/$side"; done
on a kubus create -f - >/dev/null <<<"{apiVersion: v1, kind: ConfigMap, metadata: {name: last}}"
eventually 60 ADDED cat "$work/watch"
eventually 60 last cat "$work/events"
declare -A before
for name in store nats-nodes controllers scheduler; do before[$name]=$(losses $name); done

kill -STOP "${frozen[@]}"
on a "$bin/store-load" "$work/a/credentials/admin.json" fill "${WRITES:-60000}" >"$work/figures"
rate=$(grep -oP '"per_s": \K[0-9]+' "$work/figures")
eventually 60 yes has_closed nats-server 6
eventually 60 yes has_closed nats-nodes 2
kill -CONT "${frozen[1]}" 2>/dev/null || true # on a slow machine the supervisor has replaced it
kill -KILL "${frozen[0]}"

main=$(peak_mib nats-server) nodes=$(peak_mib nats-nodes)
say "$rate writes a second; peak memory: the main server $main MiB, the server for other machines $nodes MiB"
# Until the deadline of 2 s, each of the six local subscribers costs about 1.7 KiB for each write.
check "$main + $nodes < 576 + $rate * 20 / 1024"
# The server delays the store once half of max_pending waits for one connection: it has never had that much.
# Its warnings about slow reading prove nothing, since a lack of CPU causes them too.
check "$main < $(sed -n 's/^max_pending: //p' "$work/a/bus/nats-server.conf") / 2 >> 20"
# Writes and other machines need the first two. The others may get no CPU for a whole deadline, which is like being stopped, but not repeatedly.
for limit in store:0 nats-nodes:0 controllers:1 scheduler:1; do
  name=${limit%:*}
  lost=$(($(losses "$name") - before[$name]))
  ((lost == 0)) || say "connections that $name lost: $lost"
  check "$lost <= ${limit#*:}"
done
say "ok"
