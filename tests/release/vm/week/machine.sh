# shellcheck shell=bash
# Makes the guest's two disks: a stock Debian 13, and the files of the test.
here=$(cd "$(dirname "$0")" && pwd)
tree=${here%/tests/release/vm/week}
cache=$tree/build/vm/week
source "$tree/compose/debian-root.sh"
root=$cache/root

# Installs Debian 13 in $root, unless it is there with the same packages.
make_debian() {
  local packages=linux-image-cloud-amd64,apparmor,dbus,libpam-systemd,systemd-resolved,openssh-server,ufw,docker.io,docker-cli
  packages+=,busybox,curl,dnsmasq-base,jq # for the test
  [[ $(cat "$cache/root.packages" 2>/dev/null) != "$packages" ]] || return 0
  rm -rf --one-file-system "$root" "$cache/root.packages"
  apt-config dump | grep -E '^Acquire::(https?|Check)' >"$cache/apt.conf" || true
  unshare --mount mmdebstrap --variant=important --include="$packages" --aptopt="$cache/apt.conf" trixie "$root" "$(debian_mirror)"
  echo "$packages" >"$cache/root.packages"
}

# make_system_disk FILE: adds the configuration of a server with DHCP and ufw, and the test's two services.
make_system_disk() {
  cp "$here"/guest/{agent,lan} "$root/usr/local/sbin"
  cp "$here"/guest/{agent,lan}.service "$root/etc/systemd/system"
  in_root "$root" bash -e <<'END'
systemctl --quiet enable agent lan
echo guest >/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 guest\n' >/etc/hosts
echo '/dev/vda / ext4 defaults 0 1' >/etc/fstab
printf 'allow-hotplug eth0\niface eth0 inet dhcp\n' >/etc/network/interfaces.d/eth0
ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
sed -i s/^ENABLED=no/ENABLED=yes/ /etc/ufw/ufw.conf
echo 'deb [trusted=yes] file:/week/packages ./' >/etc/apt/sources.list
# Daily jobs would only take time.
systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer fstrim.timer
if [[ ! -e /root/.ssh/authorized_keys ]]; then
  ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  cp /root/.ssh/{id_ed25519.pub,authorized_keys}
fi
mkdir -p /week
END
  rm -f "$1"
  mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$root" "$1" 12G >/dev/null
}

# download_dependencies PACKAGE.deb…: fills the guest's apt repository. Packages for Debian 12 get the libraries of that release, which a
# machine keeps when it is upgraded to 13.
download_dependencies() {
  local apt=$cache/apt suites=(trixie) suite package
  mkdir -p "$apt"/{lists/partial,parts,archives/partial}
  for package; do
    [[ $(dpkg-deb -f "$package" Version) != *+deb12 ]] || suites=(trixie bookworm)
  done
  for suite in "${suites[@]}"; do
    echo "deb [signed-by=$root/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $(debian_mirror) $suite main"
  done >"$apt/sources.list"
  local options=(-qq -o "Dir::Etc::SourceList=$apt/sources.list" -o "Dir::Etc::SourceParts=$apt/parts" -o "Dir::State::Lists=$apt/lists"
    -o "Dir::Cache=$apt" -o "Dir::State::status=$root/var/lib/dpkg/status" -o Debug::NoLocking=1 -o APT::Sandbox::User=root
    -o APT::Install-Recommends=false -o "Dir::Cache::pkgcache=pkgcache.bin" -o "Dir::Cache::srcpkgcache=srcpkgcache.bin")
  apt-get "${options[@]}" update
  for package; do apt-get "${options[@]}" install --download-only --no-remove "$package"; done
  cp -l "$apt"/archives/*.deb "$files/packages"
  (cd "$files/packages" && dpkg-scanpackages --multiversion . >Packages 2>/dev/null)
}

# make_files_disk FILE NEW.deb RELEASED.deb: the guest mounts it at /week for each step. Its size is fixed, as snapshots require.
make_files_disk() {
  local files=$cache/files
  rm -rf "$files" "$1"
  mkdir -p "$files/packages"
  download_dependencies "$2" "$3"
  cp "$2" "$files/kubus.deb"
  cp "$3" "$files/released.deb"
  [[ -e $cache/redis.tar ]] || "$tree/compose/images/from-packages" --without 'perl*' --without 'libperl*' redis-server dash coreutils -- \
    --name kubus.local/redis:1 --entrypoint /usr/bin/redis-server -o "$cache/redis.tar"
  cp "$cache/redis.tar" "$here"/guest/{steps,checks.sh,application.yaml} "$tree"/tests/e2e/{lib.sh,rest.py} "$files"
  mke2fs -q -t ext2 -d "$files" "$1" 2G >/dev/null
}

# build_packages: builds this tree and release 310903b in a Debian 13 root, as $cache/kubus.deb and $cache/released.deb.
build_packages() {
  local build=$cache/build
  make_root trixie "$build"
  mkdir -p "$build"/src/{kubus,released}
  find "$build/src/kubus" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} +
  tar -C "$tree" --exclude=./build -cf - . | tar -C "$build/src/kubus" -xf -
  git -C "$tree" archive 310903b | tar -C "$build/src/released" -xf -
  in_root "$build" bash -ec 'apt-get update -q
    KUBUS_VERSION=1+deb13 /src/released/compose/package
    KUBUS_VERSION=2+deb13 /src/kubus/compose/package'
  cp "$build"/src/released/build/release/package/kubus_1+deb13_*.deb "$cache/released.deb"
  cp "$build"/src/kubus/build/release/package/kubus_2+deb13_*.deb "$cache/kubus.deb"
}
