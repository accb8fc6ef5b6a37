#!/usr/bin/env bash
# The client libraries, installed outside the checkout, follow one cluster from another machine through a restart of the bus, slowness,
# their own death, a compaction, a restore, and the loss of the leader's machine. usage: client_faults.sh [LANGUAGE…]
#
# client_drivers/LANGUAGE/install makes the program `driver CREDENTIALS POSITION NAME`. It prints the events of the ConfigMaps in the
# namespace faults as JSON. For a new one named ask-…, it creates NAME-ask-… in the namespace answers, with that cause; at one named pause,
# it stops reading until POSITION.go exists. As admission subscriber NAME it refuses data.refuse=NAME, and otherwise adds data.NAME.
[[ $EUID == 0 ]] || exit 77
for tool in npm node python3 go; do command -v "$tool" >/dev/null || exit 77; done
here=$(cd "$(dirname "$0")" && pwd)
source "$here/lib.sh"
source "$here/machines/lab.sh"
languages=("$@")
(($#)) || languages=(python go typescript)
declare -A pids=()
stop_drivers() {
  kill -KILL "${pids[@]}" 2>/dev/null || true
  wait "${pids[@]}" 2>/dev/null || true
}
show_errors() { stop_drivers && find "$work" -maxdepth 1 -name "*.err" -exec tail -n 8 {} +; }
trap 'end_lab show_errors' EXIT
step() { say "[$SECONDS s] $*"; }

for language in $(printf '%s\n' python "${languages[@]}" | sort -u); do
  "$here/client_drivers/$language/install" "$work/$language" &
  pids[$language]=$!
done
for pid in "${pids[@]}"; do wait "$pid"; done
python=$work/python/venv/bin/python
# -P: nats.py beside the script is not the package.
act() { on user "$python" -P "$here/client_faults.py" "$work" "$@"; }
# create_users SUFFIX
create_users() {
  local language
  rm -f "$work"/*.json
  on a kubus user create "writer$1" --may watch:configmaps write:configmaps --out "$work/writer.json" >/dev/null
  for language in "${languages[@]}"; do
    on a kubus user create "$language$1" --may watch:configmaps/faults write:configmaps/answers "admission:$language" \
      --out "$work/$language.json" >/dev/null
  done
}
start_drivers() {
  local language
  pids=()
  for language in "${languages[@]}"; do
    nsenter --net="$lab/user.net" "$work/$language/driver" "$work/$language".{json,position} "$language" \
      >>"$work/$language.out" 2>>"$work/$language.err" &
    pids[$language]=$!
  done
}
alive=a resets=0
verdict_on() { on $alive kubus get configmaps -n faults -o json | act check "$1" $resets; }
all_complete() {
  local language
  for language in "${languages[@]}"; do eventually 40 complete verdict_on "$language"; done
}
more_written() { eventually 60 more awk -v n="$(($(wc -l <"$work/written") + 8))" 'NR == n { print "more" }' "$work/written"; }
# under_load NAME COMMAND…: the drivers miss no change while the command runs, and answer each question once.
under_load() {
  act load "$1" &
  local writer=$!
  more_written
  "${@:2}"
  more_written
  touch "$work/stop"
  wait $writer
  all_complete
  act answered "$1" "${languages[@]}"
}
memory_of() { awk '$1 == "VmRSS:" { print int($2 / 1024) }' "/proc/${pids[$1]}/status"; }

step "credentials work from another machine"
make_lan a b c user
on a ip route add default via 10.77.0.254
on a kubus up --no-node --keep-hours 0 --keep-revisions 600 >/dev/null
create() { on $alive kubus create -f - <<<"{apiVersion: v1, kind: $1, metadata: {name: $2}${3:+, data: $3}}"; }
for namespace in faults answers; do expect created create Namespace $namespace; done
create_users ""
act create early
: >"$work/written"
start_drivers
all_complete
act create doomed

step "the bus restarts"
restart_bus() {
  KUBUS_STATE=$work/a kill_component nats-server
  more_written
  KUBUS_STATE=$work/a kill_component nats-nodes
}
under_load bus restart_bus

step "slow readers keep little, and miss nothing"
act create pause
all_paused() { for language in "${languages[@]}"; do grep -q '"pause"' "$work/$language.out" || return; done && echo paused; }
eventually 20 paused all_paused
declare -A before
for language in "${languages[@]}"; do before[$language]=$(memory_of "$language"); done
act flood 120
for language in "${languages[@]}"; do
  grown=$(($(memory_of "$language") - ${before[$language]}))
  say "$language has grown by $grown MiB"
  ((grown < 90)) || { say "FAILED: it keeps what it can't handle"; exit 1; }
  touch "$work/$language.position.go"
done
all_complete

step "killed programs continue at their position"
stop_drivers
act create meanwhile
start_drivers
all_complete

step "a compaction"
stop_drivers
act outrun doomed
start_drivers
resets=1
all_complete

step "a restore"
on a kubus backup "$work/backup" >/dev/null
act create undone
all_complete
on a kubus down >/dev/null
on a kubus restore "$work/backup" --replace >/dev/null
on a kubus up >/dev/null
resets=2
all_complete

step "the leader's machine fails while all are connected to it"
read -ra join_plane < <(on a kubus token create --control-plane)
for host in b c; do expect "member     votes" on $host "${join_plane[@]}"; done
eventually 20 10.77.0.3 cat "$work/a/control-plane/machines.json"
stop_drivers
create_users -2
expect leader on a sh -c 'kubus member list | grep "^a "'
on user ip route add unreachable 10.77.0.2/31
start_drivers
act create connected
all_complete
on user ip route delete unreachable 10.77.0.2/31
alive=b
under_load election kill_host a eth0 lan

step "admission"
for language in "${languages[@]}"; do
  on b kubus apply -f - >/dev/null <<YAML
apiVersion: kubus.io/v1
kind: AdmissionSubscriber
metadata: {name: $language}
spec: {rules: [{groups: [""], resources: [configmaps], operations: [CREATE]}]}
YAML
done
expect created create ConfigMap admitted "{refuse: none}"
for language in "${languages[@]}"; do
  expect "$language: seen" on b kubus get configmap admitted -o yaml
  refuse "refused by $language" create ConfigMap refused "{refuse: $language}"
done

if grep "Subscription Violation" "$work"/?/logs/nats*.log; then say "FAILED: the bus refuses what a right includes"; exit 1; fi

step "a deleted user's program ends"
for language in "${languages[@]}"; do on b kubus user delete "$language-2" >/dev/null; done
for pid in "${pids[@]}"; do eventually_gone 30 kill -0 "$pid"; done
step ok
