# shellcheck shell=bash
# For scripts that need a fresh root of some Debian release. They must run as root.

debian_mirror() {
  local mirror
  # Only Debian's own archive will do, not another vendor's repository; either form of list may be missing.
  mirror=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/* 2>/dev/null |
    sed -nE 's/^(deb (\[[^]]*\] )?|URIs: *)(https?:[^ ]*\/debian\/?)( .*)?$/\3/p' | sed -n 1p) || true
  echo "${mirror:-http://deb.debian.org/debian}"
}

install_debootstrap() {
  local manager
  for manager in "apt-get install -y -q --no-install-recommends debian-archive-keyring" "dnf install -y" "zypper -n install" \
    "pacman -S --needed --noconfirm debian-archive-keyring" "apk add perl util-linux"; do
    command -v "${manager%% *}" >/dev/null || continue
    [[ $manager != apt-get* ]] || apt-get update -q || true # another vendor's repository may be unreachable
    DEBIAN_FRONTEND=noninteractive $manager debootstrap && return
  done
  echo "install the program debootstrap, and run this again. On RHEL and its relatives, it is in the repository EPEL" >&2
  return 1
}

# make_root SUITE DIR: what debootstrap makes, unless DIR has it already; with this machine's apt settings.
make_root() {
  local suite=$1 root=$2 mirror
  # debootstrap removes its own folder last.
  if [[ ! -e $root/etc/debian_version || -e $root/debootstrap ]]; then
    command -v debootstrap >/dev/null || install_debootstrap
    mirror=$(debian_mirror)
    # Without Debian's keys, only TLS shows where the packages are from.
    compgen -G '/usr/share/keyrings/debian-archive-keyring.*' >/dev/null || mirror=${mirror/#http:/https:}
    debootstrap --variant=minbase "$suite" "$root" "$mirror"
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d" # packages start no services
  fi
  cp /etc/resolv.conf "$root/etc/resolv.conf"
  apt-config dump 2>/dev/null | grep -E '^Acquire::(https?|Check)' >"$root/etc/apt/apt.conf.d/99host" || true
}

# in_root DIR [--net | --with FOLDER] COMMAND…: runs it in that root, in mount and process namespaces that end with it: no mount and no process
# is left. --net: in a network of its own, with a default route as a machine has, where nothing answers. --with: in /kubus, which
# is that folder of this machine.
in_root() {
  local root=$1 options=(--mount --pid --fork --kill-child) own_network='' with=''
  shift
  [[ $1 != --with ]] || { with=$2; shift 2; }
  [[ $1 != --net ]] || { options+=(--net); own_network=1; shift; }
  # A real root, not a chroot: containers can't be started below a chroot.
  own_network=$own_network with=$with unshare "${options[@]}" bash -ec '
    root=$0
    if [[ -n $own_network ]]; then
      ip link set lo up
      ip link add outside type veth peer name beyond
      ip link set beyond up
      ip address add 192.0.2.10/24 dev outside
      ip link set outside up
      ip route add default via 192.0.2.1
    fi
    mount --bind "$root" "$root"
    cd "$root"
    [[ -z $with ]] || { mkdir -p kubus; mount --bind "$with" kubus; }
    mount -t proc proc proc
    mount --rbind /sys sys
    mount --rbind /dev dev
    mount -t tmpfs tmpfs run
    pivot_root . mnt
    export HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8
    umount -l /mnt
    cd "/${with:+kubus}"
    "$@"' "$root" "$@"
}
