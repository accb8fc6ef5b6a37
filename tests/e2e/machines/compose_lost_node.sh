#!/usr/bin/env bash
# While their node is lost, `up` replaces the Pods of services from before 0.4.0 only if their image has no volume with files to lose.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b c
admin() { on a kubus "$@"; }
admin up --address 10.77.0.1 --node-grace-seconds 15 >/dev/null
read -ra join < <(admin token create)
for host in b c; do on $host "${join[@]}" >/dev/null; done
for folder in data tmp; do
  "$bin/kubus-image" --name "kubus.local/$folder:1" --add "$(command -v busybox)=/bin/busybox" --add @busybox=/bin/sleep --add "=/$folder" \
    --volume "/$folder" -o "$work/image.tar" >/dev/null
  admin image import "$work/image.tar" >/dev/null
done
cat >"$work/compose.yaml" <<'YAML'
name: default
x-idle: &idle {command: [sleep, '3000'], init: true, restart: always, labels: {v: $V}, deploy: {mode: global}}
services:
  db: {<<: *idle, image: "kubus.local/data:1"}
  web: {<<: *idle, image: "kubus.local/tmp:1"}
YAML
# Without a cluster, this prints what 0.3.0 has applied.
V=1 KUBUS_STATE=$work/none "$bin/kubus" compose -f "$work/compose.yaml" config --like-up 2>/dev/null |
  admin apply --field-manager kubus-compose -f - >/dev/null
for service in db web; do admin rollout status "daemonset/$service" --timeout 2m >/dev/null; done
up() { V=2 admin compose -f "$work/compose.yaml" up --wait=false "$@"; }
reasons() { admin get pods --field-selector spec.nodeName=b -o 'jsonpath={.items[*].status.conditions[?(@.type=="Ready")].reason}'; }
cut_cable b eth0 lan
eventually 90 "NodeNotReady NodeNotReady" reasons

say "a volume of the image holds the update up, until a line gives its files up"
# shellcheck disable=SC2016 # the message has backticks
refuse 'give them up with `x-kubus-disposable: [/data]`' up db
expect "web configured" up web
sed -i 's|db: {|&x-kubus-disposable: [/data], |' "$work/compose.yaml"
expect "db configured" up db
plug_cable b eth0 lan
for service in db web; do admin rollout status "daemonset/$service" --timeout 2m >/dev/null; done
say passed
