#!/usr/bin/env bash
# `kubus up --foreground` stays, outlasts a restart, and ends with its cluster. tests/release/image runs it as process 1.
source "$(dirname "$0")/lib.sh"

# launch [OPTION…]: sets `pid`. `wrapper` may name a program that runs the command.
launch() {
  : >"$work/out"
  "${wrapper:-env}" "$bin/kubus" up --foreground --no-node --api-port 0 --bus-port 0 "$@" >"$work/out" 2>&1 &
  pid=$!
}
start() {
  launch
  eventually 60 "running in the foreground" cat "$work/out"
}
# ends CODE TEXT: the command ends with that code and text, and leaves no process of the cluster.
ends() {
  local code=0
  eventually_gone 60 kill -0 "$pid"
  wait "$pid" || code=$?
  expect "$2" cat "$work/out"
  equal "$1" echo "$code"
  eventually_gone 30 pgrep -f "$KUBUS_STATE"
}
supervisor() { cat "$KUBUS_STATE/run/supervisor.pid"; }

say "a start that fails"
launch --listen 198.51.100.1
ends 2 "cannot listen on 198.51.100.1"

say "SIGTERM after a restart"
start
expect "ready after" cat "$work/out"
kubus create -f - <<<'{apiVersion: v1, kind: Namespace, metadata: {name: kept}}' >/dev/null
refuse "already run by process $(supervisor)" kubus up --foreground
kubus up --restart >/dev/null
expect kept kubus get namespaces
lacks stopping cat "$work/out"
kill -TERM "$pid"
ends 0 "stopped; \`kubus up\` starts it again"

say "SIGINT"
start
expect kept kubus get namespaces
kill -INT "$pid"
ends 0 "stopped; \`kubus up\` starts it again"

say "SIGHUP"
start
kill -HUP "$pid"
ends 0 "stopped; \`kubus up\` starts it again"

say "SIGHUP under nohup"
wrapper="nohup" start
kill -HUP "$pid"
kubus up --restart >/dev/null
lacks stopping cat "$work/out"
kill -TERM "$pid"
ends 0 stopping

say "SIGTERM during the start"
launch
eventually 60 "cluster default in" cat "$work/out"
kill -TERM "$pid"
ends 0 stopping

say "kubus down"
start
kubus down >/dev/null
ends 0 stopping

say "the supervisor dies"
start
kill -KILL "$(supervisor)"
ends 1 "the supervisor has died"
