#!/usr/bin/env bash
# systemd shuts down the machine of an application of one replica, and its visitors lose no request.
[[ $EUID == 0 && -x /lib/systemd/systemd ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/boot.sh"
source "$here/solo.sh"
front=10.77.0.101
visit() { on user curl -fsS -m 3 "http://$1/index.html"; }

cp "$here/../../../compose/debian/kubus.service" "$work/units"
printf '[Unit]\nWants=kubus.service\n' >"$work/units/multi-user.target"
printf '[Unit]\nDefaultDependencies=no\n' >"$work/units/shutdown.target"
make_lan a b user
install_on b
# Without an Ingress on a, b gets the visitors' address.
on a kubus up --address 10.77.0.1 --schedulable --ingress off --ingress-address $front >/dev/null
read -ra join < <(on a kubus token create)
power_on
in_b hostname b # systemd has set the name of the real machine
expect kubus.service in_b "${join[@]}"
on a kubus image import "$bin/../images/web.tar" >/dev/null
start_solo solo b 30081
on a kubus apply -f - >/dev/null <<'YAML'
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: kubus}, spec: {controller: kubus.io/ingress}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: solo}, spec: {ingressClassName: kubus, defaultBackend: {service: {name: solo, port: {number: 80}}}}}
YAML
eventually 60 "from b" visit $front
on a kubus up --restart --ingress on >/dev/null
eventually 60 "from b" visit 10.77.0.1
expect $front on b ip address

start_load user http://$front/index.html
in_b systemctl start --job-mode=replace-irreversibly shutdown.target
eventually 90 inactive in_b systemctl show -p ActiveState kubus
cut_cable b eth0 lan
equal "from a" visit $front
stop_load
expect ", 0 failed" echo "$verdict"

say "the machine takes Pods again after its boot"
power_off
plug_cable b eth0 lan
power_on
eventually 60 "from a" visit 10.77.0.2
eventually 30 "[]" on a kubus get node b -o 'jsonpath=[{.spec.taints[*].key}]'
say "ok"
