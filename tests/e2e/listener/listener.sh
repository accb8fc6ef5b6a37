# shellcheck shell=bash disable=SC2154
# Verifies all messages on the bus of a lab's cluster. Source it after ../machines/lab.sh.
# No user may subscribe to everything, so the listener has a bus server of its own, linked to a main one as that for nodes is.
# While it listens, a request that nobody answers waits for its timeout.
listener_checkout=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
listener_port=4299

# start_listener HOST: on a machine of the control plane that accepts nodes.
start_listener() {
  local link
  link=$(grep -o 'nats-leaf://link:[^"]*' "$work/$1/bus/nodes.conf")
  printf 'listen: "127.0.0.1:%s"\nmax_payload: 8MB\nleafnodes { remotes: [ { url: "%s" } ], reconnect: 1 }\n' \
    "$listener_port" "$link" >"$work/listener.conf"
  : >"$work/listener.log"
  : >"$work/heard"
  nsenter --net="$lab/$1.net" "$(helper_path nats-server)" -c "$work/listener.conf" 2>"$work/listener.log" &
  listener_server=$!
  eventually 20 "Server is ready" cat "$work/listener.log"
  nsenter --net="$lab/$1.net" "$bin/bus-listener" "nats://127.0.0.1:$listener_port" "$listener_checkout" >"$work/heard" &
  listener=$!
  heard wire.Head
}
# heard TABLE…: waits until a message of each table has been verified.
heard() {
  local table
  for table; do eventually 30 "" grep -x -e "seen $table" -e "WRONG.*" "$work/heard"; done
  lacks WRONG cat "$work/heard"
}
# stop_listener: fails if a message was wrong, or the listener has ended early.
stop_listener() {
  kill "$listener"
  wait "$listener"
  kill "$listener_server"
  wait "$listener_server" || true
  lacks WRONG cat "$work/heard"
}
