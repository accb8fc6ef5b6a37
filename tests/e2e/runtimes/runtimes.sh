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
