#!/usr/bin/env bash
# Pods on a containerd with SystemdCgroup = true, on a machine with systemd.
[[ $EUID == 0 && -x /lib/systemd/systemd ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/boot.sh"
socket=/run/runtime.sock

cat >"$work/containerd.toml" <<TOML
version = 2
root = "$work/runtime"
[grpc]
  address = "$socket"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "kubus.local/pause:1"
  restrict_oom_score_adj = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "$work/cni" }
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  options = { SystemdCgroup = true }
TOML
mkdir "$work/cni"
echo '{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}]}' \
  >"$work/cni/10-pods.conflist"
# pod NAME [SPEC-FIELDS]
pod() {
  in_b kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec: {terminationGracePeriodSeconds: 0, ${2:+$2,}
       containers: [{name: c, image: kubus.local/web:1, command: [sh, -c, 'until [ -e /end ]; do sleep 1; done'], resources: {limits: {memory: 64Mi}}}]}
YAML
}
limit() { in_b kubus exec web -- sh -c 'cat /sys/fs/cgroup/memory.max || cat /sys/fs/cgroup/memory/memory.limit_in_bytes'; }
scopes() { in_b systemctl list-units --plain --no-legend 'cri-containerd-*.scope'; }

make_lan b
install_on b
power_on
in_b systemd-run --quiet --unit containerd -p Delegate=yes -p KillMode=process containerd --config "$work/containerd.toml"
eventually 30 $socket in_b ls $socket
in_b ctr --address $socket --namespace k8s.io images import - <"$bin/../images/web.tar" >/dev/null
up() { in_b env KUBUS_SERVICE=off kubus up "$@" >/dev/null; }
up --address 10.77.0.1 --runtime-endpoint unix://$socket --ingress off

say "a Pod runs in scopes of systemd, with its limit and its metrics"
pod web
eventually 60 Running in_b kubus get pod web
expect "/kubus.slice/cri-containerd-" cat "/proc/$(pgrep -x pause | grep -xFf <(processes_of b))/cgroup"
equal 2 wc -l < <(scopes)
expect $((64 << 20)) limit
in_b kubus patch pod web --subresource resize -p '{"spec":{"containers":[{"name":"c","resources":{"limits":{"memory":"96Mi"}}}]}}' >/dev/null
eventually 20 $((96 << 20)) limit
eventually 30 web in_b kubus top pods

say "a new kubelet restarts a container in the same slice"
expect "keep running" in_b kubus down
up
eventually 30 "" in_b kubus exec web -- touch /end
eventually 30 '"restartCount": 1' in_b kubus get pod web -o json
eventually 30 $((96 << 20)) limit

say "Pod-level resources are refused"
pod whole "resources: {limits: {memory: 128Mi}}"
eventually 30 "need the cgroupfs driver" in_b kubus describe pod whole

say "deleted Pods leave no scope"
in_b kubus delete pod web whole >/dev/null
eventually_gone 30 eval 'scopes | grep .'
say "ok"
