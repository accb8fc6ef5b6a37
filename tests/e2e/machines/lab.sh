# shellcheck shell=bash disable=SC2154
# Machines made of namespaces, for tests of clusters with several nodes. Each has a network, mount and host name of its own, and
# shares processes, disk and cgroups with this machine. Source it after ../lib.sh.
lab=$work/lab
hosts=()
trap end_lab EXIT

# make_lab: a private place that keeps the namespaces.
make_lab() {
  mkdir -p "$lab"
  mount -t tmpfs lab "$lab"
  mount --make-private "$lab"
}
# make_network NAME: an Ethernet segment. Host names and network names have up to 8 letters.
make_network() {
  touch "$lab/$1.net"
  unshare --net="$lab/$1.net" ip link add name switch up type bridge
}
# make_mount_namespace FILE: a mount namespace that this file keeps. Linux mounts only namespaces with a higher number than the
# caller's, and in Linux 6.18 each processor counts in a range of its own. Only the one that made the caller's namespace is sure to work.
make_mount_namespace() {
  local processor error
  for processor in $(seq 0 $(($(nproc --all) - 1))); do
    error=$(taskset -c "$processor" unshare --mount="$1" --propagation private true 2>&1) && return
  done
  echo "$error" >&2
  return 1
}
# make_host NAME: a machine that is connected to nothing.
make_host() {
  local kind
  for kind in net uts mnt; do touch "$lab/$1.$kind"; done
  make_mount_namespace "$lab/$1.mnt"
  unshare --net="$lab/$1.net" --uts="$lab/$1.uts" hostname "$1"
  on "$1" ip link set lo up
  hosts+=("$1")
}
# connect HOST INTERFACE NETWORK ADDRESS/BITS
connect() {
  nsenter --net="$lab/$3.net" ip link add name "$1-$2" type veth peer name peer
  nsenter --net="$lab/$3.net" ip link set "$1-$2" master switch up
  nsenter --net="$lab/$3.net" ip link set peer netns "$lab/$1.net"
  on "$1" ip link set peer name "$2"
  on "$1" ip address add "$4" dev "$2"
  on "$1" ip link set "$2" up
}
# cut HOST INTERFACE NETWORK, plug HOST INTERFACE NETWORK: the cable.
cut_cable() { nsenter --net="$lab/$3.net" ip link set "$1-$2" down; }
plug_cable() { nsenter --net="$lab/$3.net" ip link set "$1-$2" up; }
# on HOST COMMAND…: runs it there. The machine's state directory is $work/HOST.
on() {
  local host=$1
  shift
  KUBUS_STATE=$work/$host PATH=$work/$host.kubus/bin:$bin:$PATH nsenter --net="$lab/$host.net" --uts="$lab/$host.uts" --mount="$lab/$host.mnt" "$@"
}
# make_lan HOST…: a lab with these machines in the network "lan", at 10.77.0.1, 10.77.0.2, ….
make_lan() {
  local host number=0
  make_lab
  make_network lan
  for host; do
    make_host "$host"
    connect "$host" eth0 lan "10.77.0.$((++number))/24"
  done
}
# install_on HOST [VERSION]: gives it programs of its own in $work/HOST.kubus, which report that version.
install_on() {
  local to=$work/$1.kubus built
  mkdir -p "$to/bin" "$to/images"
  cp "$bin/../images/pause.tar" "$to/images"
  (cd "$bin" && xargs cp -P --remove-destination -t "$to/bin" <../programs.txt)
  [[ ! -d $bin/kubus-bundle ]] || cp -a --remove-destination "$bin/kubus-bundle" "$to/bin"
  built=$(kubus --version | cut -d ' ' -f 2)
  [[ -z ${2:-} ]] || replace_text "$built" "$2" "$to"/bin/kubus{,-components,-store}
}
# replace_text OLD NEW PROGRAM…: replaces a string constant with one of the same length.
replace_text() {
  python3 - "$@" <<'PY'
import pathlib, re, sys
old, new = (text.encode() + b"\0" for text in sys.argv[1:3])
for program in map(pathlib.Path, sys.argv[3:]):
    content = program.read_bytes()
    assert len(old) == len(new) and old in content, program
    program.write_bytes(re.sub(rb"(?<!_)" + re.escape(old), new, content))  # not a symbol's version, such as LIBBPF_0.4.0
PY
}
# shifted OFFSET HOST COMMAND…: runs it there with a clock that is behind, such as by -7d. Go programs keep the real time. Never set one
# ahead: the kernel's clock ends gRPC's waits, so a kubelet that starts before containerd would try again only after that offset.
shifted() {
  local library=(/usr/lib/*/faketime/libfaketimeMT.so.1) deadlines=$work/deadlines$1.so
  local -A seconds_in=([m]=60 [h]=3600 [d]=86400)
  [[ -e $deadlines ]] ||
    cc -shared -fPIC "-DSECONDS_BEHIND=$((${1:1:-1} * ${seconds_in[${1: -1}]}))" -o "$deadlines" "$(dirname "${BASH_SOURCE[0]}")/../life/deadlines.c"
  on "$2" env LD_PRELOAD="$deadlines ${library[0]}" FAKETIME="$1" FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1 "${@:3}"
}
# processes_of HOST: the ids of those in its network, and of their descendants, which are the containers.
processes_of() {
  ps -eH -o pid=,ppid=,netns= | awk -v net="$(stat -c %i "$lab/$1.net")" '$3 == net || $2 in found { found[$1]; print $1 }'
}
# web_servers HOST…: the ids of the containers' httpd processes.
web_servers() {
  local host
  for host; do processes_of "$host"; done | xargs ps -o pid=,ppid=,comm= -p |
    awk '$3 == "httpd" { parent[$1] = $2 } END { for (p in parent) if (!(parent[p] in parent)) print p }' | sort -n
}
# kill_host HOST INTERFACE NETWORK: a power failure. Only the disk remains; make_host and connect switch it on again.
kill_host() {
  local pids
  nsenter --net="$lab/$3.net" ip link delete "$1-$2"
  # A process may fork before it is killed, and keeps its locks until it has ended.
  for _ in {1..100}; do
    pids=$(processes_of "$1")
    [[ -n $pids ]] || break
    xargs kill -KILL <<<"$pids" 2>/dev/null || true
    pause 0.02
  done
  umount "$lab/$1".{net,uts,mnt}
}
# start_load HOST URL [HOST-HEADER], stop_load: requests from that machine. The latter sets $verdict to "N answered, M failed".
start_load() {
  # shellcheck disable=SC2016
  on "$1" bash -c 'while [[ -d $0 && ! -e $0/load.stop ]]; do sleep 0.1; done | "$@"' "$work" \
    "$(realpath "$(dirname "${BASH_SOURCE[0]}")/../http_load.py")" "$2" 1 "${@:3}" >"$work/load" &
  load_pid=$!
}
stop_load() {
  touch "$work/load.stop"
  wait "$load_pid"
  rm "$work/load.stop"
  verdict=$(cat "$work/load")
  say "load: $verdict"
}
# pid_on HOST COMPONENT
pid_on() { KUBUS_STATE=$work/$1 pid_of "$2"; }
# lab_rests: checks for rest on the first machine that runs a control plane. A removed member may still be stopping.
lab_rests() {
  local host
  for host in "${hosts[@]}"; do
    if [[ -e $work/$host/credentials/admin.json && ! -e $work/$host/control-plane/removed ]] && is_running "$work/$host"; then
      on "$host" "$rest" kubus
      return $?
    fi
  done
}
# end_lab [COMMAND…]: ends the test. The command runs before the machines are removed.
end_lab() {
  local rc=$?
  set +e
  ((rc != 0)) || lab_rests || rc=1
  ((rc == 0)) || tail -n 12 "$work"/*/logs/*.log 2>/dev/null
  "$@"
  stop_lab
  (exit "$rc")
  cleanup
}
# stop_lab: stops the clusters' parts on all hosts and removes the machines.
stop_lab() {
  local host
  for host in "${hosts[@]}"; do on "$host" "$bin/kubus" down --force >/dev/null 2>&1 || true; done
  umount -R "$lab" 2>/dev/null || umount -l "$lab" 2>/dev/null || true
}
