# shellcheck shell=bash disable=SC2154
# Boots the machine b of a lab with a systemd that has processes, cgroups, /etc, /run and /root of its own, and only the units in
# $work/units and those that it installs. Source it after lab.sh.
trap 'end_lab power_off' EXIT

# Prints the mount point of each cgroup hierarchy, and b's directory in it, below this process's.
cgroups() {
  local controllers path point
  while IFS=: read -r _ controllers path; do
    point=/sys/fs/cgroup/${controllers#name=}
    [[ -n $controllers || ! -d $point/unified ]] || point+=unified
    ! mountpoint -q "$point" || echo "$point $point$path/lab-${work##*.}"
  done </proc/self/cgroup
}
cgroups >"$work/cgroups"
cat >"$work/boot" <<'SH'
set -eu
cd "$1"
# systemd makes the file system that holds the hierarchies read-only, in all namespaces that share it.
mount -t tmpfs cgroups cgroup
while read -r point own; do
  mkdir "$own"
  case $point in */cpuset) for file in cpuset.cpus cpuset.mems; do cat "$own/../$file" >"$own/$file"; done ;; esac
  echo 0 >"$own/cgroup.procs"
  mkdir -p "${point#/sys/fs/}"
  mount --bind "$own" "${point#/sys/fs/}"
done <cgroups
umount -R /sys/fs/cgroup
mount --move cgroup /sys/fs/cgroup
mount -t tmpfs run /run
for dir in /etc /usr /var; do
  mkdir -p "/run/upper$dir" "/run/work$dir"
  mount -t overlay overlay -o "lowerdir=$dir,upperdir=/run/upper$dir,workdir=/run/work$dir" $dir
done
mount -t tmpfs units /etc/systemd/system
mount --bind home /root
mount --bind /dev/null /dev/console
for dir in /proc/sys/fs /proc/sys/kernel /proc/sys/vm; do mount --bind -o ro $dir $dir; done
ln -sf "$1/b.kubus/bin/kubus" /usr/bin/kubus
exec unshare --cgroup setpriv --bounding-set -sys_time,-sys_module,-sys_boot env -i container=lab \
  SYSTEMD_UNIT_PATH="/etc/systemd/system:$1/units:/run/systemd/transient:/run/systemd/system" SYSTEMD_GENERATOR_PATH=/nonexistent /lib/systemd/systemd --unit=multi-user.target
SH
power_on() {
  on b unshare --mount --pid --ipc --fork --mount-proc sh "$work/boot" "$work" &
  eventually 30 running in_b systemctl is-system-running
}
init_of_b() { pgrep -x systemd | grep -xFf <(processes_of b); }
in_b() { nsenter -a -t "$(init_of_b)" env -i HOME=/root PATH=/usr/sbin:/usr/bin "$@"; }
power_off() {
  local init own
  if init=$(init_of_b); then kill -KILL "$init"; fi
  wait
  while read -r _ own; do [[ ! -d $own ]] || find "$own" -depth -type d -delete; done <"$work/cgroups"
}

mkdir "$work"/{home,units,cgroup}
for target in sysinit basic multi-user; do echo "[Unit]" >"$work/units/$target.target"; done
