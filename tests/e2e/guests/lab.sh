# shellcheck shell=bash disable=SC2154
# Machines of the lab that run Kubernetes' kubelet and kube-proxy, and flanneld. Source it after ../machines/lab.sh.
# GUEST_BIN: a folder with these programs (default: PATH, see `tests/tools guest`). A guest's /etc, /var/lib and /var/log lie in
# $work/HOST, and so do the logs of its programs.
guests_dir=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
source "$guests_dir/../guides/blocks.sh"
PATH=${GUEST_BIN:+$GUEST_BIN:}$PATH
hash kubelet kube-proxy flanneld kubectl || exit 77
guests=()
trap 'end_lab end_guests' EXIT

# guest_cgroups HOST: prints the directories that stand for the machine's root cgroups.
guest_cgroups() { findmnt -n -t cgroup,cgroup2 -o TARGET --list | sed "s|\$|/guest-${work##*.}-$1|"; }

# boot_guest HOST: gives the machine its directories and cgroups, and starts containerd. The files outlast kill_host.
boot_guest() {
  local dir=$work/$1 group name setting
  mkdir -p "$dir"/{logs,var/lib,var/log,sysctl}
  [[ -d $dir/etc ]] || { on "$1" cp -a /etc "$dir"; guests+=("$1"); }
  for name in etc var/lib var/log; do on "$1" mount --bind "$dir/$name" "/$name"; done
  on "$1" mount -t tmpfs run /run
  on "$1" mount --make-rshared /
  # The kubelet would set these for the real machine.
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    echo "${setting#*=}" >"$dir/sysctl/${setting##*/}"
    on "$1" mount --bind "$dir/sysctl/${setting##*/}" "/proc/sys/${setting%=*}"
  done
  for group in $(guest_cgroups "$1"); do
    mkdir -p "$group"
    [[ $group != */cpuset/* ]] || cp "$group"/../cpuset.{cpus,mems} "$group"
    # The kubelet needs controllers that systemd doesn't enable.
    [[ ! -e $group/cgroup.controllers ]] || sed -E 's/\w+/+&/g' "$group/../cgroup.controllers" >"$group/../cgroup.subtree_control"
  done
  [[ -n $(on "$1" ip route show default) ]] || on "$1" ip route add default via 10.77.0.254
  rm -rf "$dir/etc/cni/net.d"
  mkdir -p "$dir"/etc/{containerd,kubus-guest/kubelet.d}
  cat >"$dir/etc/containerd/config.toml" <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "kubus.local/pause:1"
restrict_oom_score_adj = true
cni.bin_dir = "/usr/lib/cni"
END
  cat >"$dir/etc/kubus-guest/kubelet.d/lab.conf" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupRoot: /${group##*/}
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: 0
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 50Mi}
volumePluginDir: /var/lib/volume-plugins
END
  on "$1" setsid --fork containerd >>"$dir/logs/containerd.log" 2>&1
  eventually 30 Server on "$1" ctr version
}

# start_guest_programs HOST: runs the guide's commands for the guest.
start_guest_programs() {
  PATH=$guests_dir/stand-ins:$PATH on "$1" bash -ec "$(guide_block guides/guests 3)"
}
# guest_program HOST stop|restart kubelet|kube-proxy|flanneld
guest_program() { on "$1" "$guests_dir/stand-ins/systemctl" "$2" "kubus-guest@$3"; }

# invite_guest HOST: runs the guide's command on the first machine, and copies the files.
invite_guest() {
  local address folder
  address=$(on "$1" ip -4 -o address show eth0 | grep -oP 'inet \K[0-9.]+')
  folder=$(mktemp -d -p "$work")
  on "${hosts[0]}" env -C "$folder" bash -ec "$(guide_block guides/guests 2 | sed "s/10.77.0.9/$address/; s/\bg1\b/$1/g")" >/dev/null
  cp -a "$folder/$1/." "$work/$1/etc/kubus-guest"
}

# start_guest HOST [IMAGE.tar…]: makes the machine a guest of the first machine's cluster, and waits until it is Ready.
start_guest() {
  local image
  boot_guest "$1"
  for image in "$bin/../images/pause.tar" "${@:2}"; do on "$1" ctr -n k8s.io images import "$image" >/dev/null; done
  invite_guest "$1"
  start_guest_programs "$1"
  eventually 120 ' Ready' on "${hosts[0]}" kubus get node "$1"
}

# guest_pki HOST: prints the folder with its kubeconfig and certificates. The links in it only work on the guest.
guest_pki() { sed -n 's/^pki=//p' "$work/$1/etc/kubus-guest/run"; }
# as_guest HOST ARGUMENT…: kubectl with its certificate.
as_guest() { on "$1" kubectl --kubeconfig "$(guest_pki "$1")/kubeconfig" "${@:2}"; }

end_guests() {
  local host group
  for host in "${guests[@]}"; do
    eventually 20 ended end_processes_of "$host"
    for group in $(guest_cgroups "$host"); do eventually 20 "$group" find "$group" -depth -type d -delete -print; done
  done
}
end_processes_of() {
  local left
  left=$(processes_of "$1")
  if [[ -z $left ]]; then echo ended; else xargs kill -KILL <<<"$left"; fi
}
