#!/usr/bin/env bash
# Under systemd, a cluster switches from the package to the archive, boots with it, is upgraded, and is removed.
# usage: KUBUS_BIN=… service.sh ARCHIVE PACKAGE
[[ $EUID == 0 && -x /lib/systemd/systemd ]] || exit 77
archive=$(realpath "$1") package=$(realpath "${2:?"usage: $0 ARCHIVE PACKAGE"}")
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../../e2e/lib.sh"
source "$here/../../e2e/machines/lab.sh"
source "$here/../../e2e/machines/boot.sh"

installed() { in_b /opt/kubus/bin/kubus "$@"; }
service_program() { in_b readlink "/proc/$(in_b systemctl show -p MainPID --value kubus)/exe"; }
check_switched() {
  equal /opt/kubus/bin/kubus-bundle/programs/kubus-components service_program
  diff <(echo "$before") <(web_servers b)
  eventually 20 alive installed exec deployment/shop -- echo alive
  eventually 20 hello on user curl -sS -m 2 http://10.77.0.1:30080/
}

cp "$here/../../../compose/debian/kubus.service" "$work/units"
printf '[Unit]\nDefaultDependencies=no\n' >"$work/units/shutdown.target"
make_lan b user
cp "$archive" "$package" "$bin/../images/web.tar" "$here/../../../compose/examples/shop.yaml" "$work/home"
power_on
in_b mount -t tmpfs opt /opt
in_b rm /usr/bin/kubus
in_b dpkg --install --no-triggers "/root/${package##*/}" >/dev/null
expect kubus.service in_b kubus up --address 10.77.0.1
in_b kubus image import /root/web.tar >/dev/null
in_b kubus apply -f /root/shop.yaml >/dev/null
in_b kubus rollout status deployment/shop --timeout 90 >/dev/null
before=$(web_servers b)
expect 3 wc -l <<<"$before"

say "the installation switches the package's cluster"
in_b sh "/root/${archive##*/}"
check_switched
equal /etc/systemd/system/kubus.service in_b readlink /etc/systemd/system/multi-user.target.wants/kubus.service
in_b dpkg --remove --no-triggers kubus >/dev/null
check_switched
equal enabled in_b systemctl is-enabled kubus

say "the same command upgrades"
supervisor=$(in_b systemctl show -p MainPID --value kubus)
in_b sh "/root/${archive##*/}"
[[ $(in_b systemctl show -p MainPID --value kubus) != "$supervisor" ]]
check_switched

say "the Pods of the former containerd can be replaced"
installed rollout restart deployment/shop
installed rollout status deployment/shop --timeout 90 >/dev/null
eventually 30 3 eval 'web_servers b | wc -l'

say "the service starts the cluster, as at a boot"
installed down
in_b systemctl start kubus
eventually 60 hello on user curl -sS -m 2 http://10.77.0.1:30080/

say "removal"
in_b /usr/local/bin/kubus-uninstall
equal "" web_servers b
equal "" in_b find /opt /etc/systemd/system /usr/local/bin -name 'kubus*'
[[ -e $work/home/.kubus/default/config.json ]]
say "ok"
