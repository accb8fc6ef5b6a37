#!/usr/bin/env bash
# Three members reboot in turn, and an application of one replica fails no request. Then they all shut down at once.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
source "$here/rebooting.sh"

taints() { on a kubus get nodes -o json | jq -r '[.items[] | select(.spec.taints | length > 0).metadata.name] | "[\(join(" "))]"'; }
# has_moved HOST: it has left no Pod of the site behind, not even a terminating one.
has_moved() {
  lacks warning cat "$work/$1.down"
  eventually 30 leader on "$(other "$1")" kubus member list
  lacks "$1" places "$(other "$1")" site
  eventually 60 "a fault of the machine" on "$(other "$1")" kubus why daemonset/agent
}

start_site
on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: pinned}
spec:
  selector: {matchLabels: {app: pinned}}
  template:
    metadata: {labels: {app: pinned}}
    spec:
      nodeSelector: {kubernetes.io/hostname: b}
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: "kubus.local/web:1", command: [sleep, "1000"]}]
---
# Its Pods end with an error, and report that before their machine is off.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      containers: [{name: c, image: "kubus.local/web:1", command: [sh, -c, "trap 'exit 1' TERM; sleep 1000 & wait"]}]
YAML
on a kubus rollout status daemonset/agent --timeout 60 >/dev/null
on a kubus rollout status deployment/pinned --timeout 60 >/dev/null
pinned=$(on a kubus get pods -l app=pinned -o name)

start_load user http://$front/index.html site.test
reboot_in_turn has_moved
stop_load
expect ", 0 failed" echo "$verdict"
eventually 10 "[]" taints

step "a Pod that fits nowhere else runs again"
on a kubus wait "$pinned" --for condition=Ready --timeout 60 >/dev/null
equal "$pinned" on a kubus get pods -l app=pinned -o name

step "Ctrl-C after the Pods have ended leaves no machine half stopped"
supervisor=$(<"$work/c/run/supervisor.pid")
kill -STOP "$supervisor"
# shellcheck disable=SC2016
on c sh -c 'echo $$ >"$0"; exec kubus down' "$work/down.pid" >"$work/c.down" &
eventually 90 ShdPnd grep -P '^ShdPnd:.*4000$' "/proc/$supervisor/status" # SIGTERM has arrived
kill -INT "$(<"$work/down.pid")"
kill -CONT "$supervisor"
wait $!
expect "stopped; " cat "$work/c.down"
on c kubus up >/dev/null
eventually 60 2 followers c

step "all shut down at once, without waiting for each other, and a cordon stays"
on a kubus cordon c >/dev/null
began=$SECONDS
stops=()
for host in a b c; do
  on $host kubus down >/dev/null &
  stops+=($!)
done
for stop in "${stops[@]}"; do wait "$stop"; done
((SECONDS - began < 50)) || { say "FAILED: the shutdown took $((SECONDS - began)) s"; exit 1; }
for host in a b c; do on $host kubus up --wait 0 >/dev/null; done
eventually 60 hello visit $front
eventually 30 "[c]" taints
step ok
