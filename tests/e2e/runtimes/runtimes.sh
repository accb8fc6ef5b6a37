# shellcheck shell=bash disable=SC2154
# How each runtime is configured: run_NAME becomes its process, with $socket, the registry $registry and the CNI network in $work/cni.

run_containerd() {
  cat >"$work/containerd.toml" <<TOML
version = 2
root = "$work/runtime"
[grpc]
  address = "$socket"
[plugins."io.containerd.internal.v1.opt"]
  path = "$work/runtime/opt"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "$registry/pause:1"
  restrict_oom_score_adj = true
  cni = { bin_dir = "/usr/lib/cni", conf_dir = "$work/cni" }
TOML
  exec containerd --config "$work/containerd.toml"
}

run_crio() {
  echo '{"default": [{"type": "insecureAcceptAnything"}]}' >"$work/policy.json"
  printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "$registry" >"$work/registries.conf"
  cat >"$work/crio.conf" <<TOML
[crio]
  root = "$work/runtime"
  storage_driver = "overlay"
[crio.api]
  listen = "$socket"
[crio.runtime]
  cgroup_manager = "cgroupfs"
  default_runtime = "runc"
  enable_pod_events = true
  runtimes.runc = { monitor_cgroup = "pod" }
[crio.image]
  pause_image = "$registry/pause:1"
  signature_policy = "$work/policy.json"
[crio.network]
  network_dir = "$work/cni"
  plugin_dirs = ["/usr/lib/cni"]
[crio.nri]
  enable_nri = false
TOML
  exec crio --config "$work/crio.conf" --config-dir "" --registries-conf "$work/registries.conf"
}

# The engine shares the test's mounts, because the kubelet mounts volumes later. Its containerd and tini are beside dockerd.
start_docker() {
  local dockerd programs
  dockerd=$(command -v dockerd) || { say "dockerd is missing; put the folder of \`tests/tools docker\` on PATH"; exit 2; }
  echo '{"log-driver": "json-file", "log-opts": {"max-size": "10m", "max-file": "5"}}' >"$work/daemon.json"
  mount -t tmpfs private /opt
  programs=$(dirname "$(realpath "$dockerd")")
  # cri-dockerd lowers the OOM score of sandboxes, and has no restrict_oom_score_adj for machines that forbid it.
  mkdir "$work/bin"
  (echo -998 >/proc/self/oom_score_adj) 2>/dev/null || install /dev/stdin "$work/bin/runc" <<SH
#!/bin/sh
case " \$* " in *" create "*) sed -i -E 's/"oomScoreAdj":-[0-9]+/"oomScoreAdj":0/' config.json ;; esac
exec $(command -v runc) "\$@"
SH
  PATH=$work/bin:$programs:$programs/../bin:$PATH dockerd --host unix:///run/docker.sock --config-file "$work/daemon.json" \
    --data-root "$work/runtime" --bridge=none --iptables=false --ip6tables=false >>"$work/runtime.log" 2>&1 &
  eventually 60 OK curl -sS --unix-socket /run/docker.sock http://localhost/_ping
}

run_cri-dockerd() {
  exec cri-dockerd --container-runtime-endpoint "unix://$socket" --docker-endpoint unix:///run/docker.sock \
    --pod-infra-container-image "$registry/pause:1" --network-plugin cni --cni-conf-dir "$work/cni" --cni-bin-dir /usr/lib/cni \
    --streaming-bind-addr 127.0.0.1:0
}
