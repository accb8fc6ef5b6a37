#!/usr/bin/env bash
# Containers whose shim doesn't answer: containerd can't tell whether they run, so they must be stopped before another container uses
# their volumes.
[[ $EUID == 0 ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --mount "$0" inside
source "$(dirname "$0")/lib.sh"

# The runtimes of this cluster's shims. While the file exists, their `kill` hangs, and so does the shim.
for runtime in runc crun; do
  cp "$(helper_path $runtime)" "$work/$runtime"
  cat >"$work/hanging-$runtime" <<SH
#!/bin/sh
for word; do
  [ "\$word" = kill ] || continue
  [ ! -e "$work/hang" ] || echo hangs >>"$work/kills"
  (while [ -e "$work/hang" ]; do sleep 0.1; done) &
  wait
  break
done
exec "$work/$runtime" "\$@"
SH
  chmod +x "$work/hanging-$runtime"
  mount --bind "$work/hanging-$runtime" "$(helper_path $runtime)"
done
start_node
kubus image import "$bin/../images/web.tar" >/dev/null

# runs POLICY: prints how many processes of that Pod's container run. Each container sleeps for a different time.
declare -A time=([Always]=7${$}1 [Never]=7${$}2)
runs() { { grep -lszx "[7]${time[$1]#7}" /proc/[0-9]*/cmdline || true; } | wc -l; }
# expect_runs ALWAYS NEVER
expect_runs() {
  local always never
  always=$(runs Always) never=$(runs Never)
  [[ $always == "$1" && $never == "$2" ]] || { say "FAILED: $always and $never processes, not $1 and $2"; exit 1; }
}
socket=$(sed -n 's/^  address = "\(.*\)"/\1/p' "$KUBUS_STATE/containerd/config.toml" | head -n 1)
for policy in Always Never; do
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: ${policy,,}}
spec:
  restartPolicy: $policy
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: kubus.local/web:1
    imagePullPolicy: Never
    command: [sleep, "${time[$policy]}"]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, emptyDir: {}}]
YAML
done
for pod in always never; do eventually 30 True field "$pod" status.containerStatuses.0.ready; done
expect_runs 1 1

say "containerd restarts while the shims hang"
touch "$work/hang"
for pod in always never; do
  id=$(field "$pod" status.containerStatuses.0.containerID)
  ctr -a "$socket" -n k8s.io tasks kill -s SIGURG "${id#*://}" >/dev/null 2>&1 &
done
eventually 30 hangs sed -n 2p "$work/kills"
kill_component containerd
for pod in always never; do
  eventually 40 ContainerStatusUnknown field "$pod" status.containerStatuses.0.state.waiting.reason
done
for _ in $(seq 25); do
  expect_runs 1 1
  expect Running field never status.phase
  pause 0.2
done

say "the shims answer again: containers are stopped first, then restarted"
rm "$work/hang"
until=$((SECONDS + 200))
while [[ $(field always status.containerStatuses.0.restartCount) != 1 ]]; do
  (($(runs Always) <= 1)) || { say "FAILED: two containers write to one volume"; exit 1; }
  ((SECONDS < until)) || { say "FAILED: not started again"; kubus get pod always -o yaml; exit 1; }
  pause 0.05
done
eventually 20 True field always status.containerStatuses.0.ready
eventually 160 Failed field never status.phase
expect_runs 1 0
expect 0 field never status.containerStatuses.0.restartCount
say ok
