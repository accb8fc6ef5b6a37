#!/usr/bin/env bash
# Certificates of machines renew themselves or expire, and nodes work with clocks that differ. The story begins 400 days ago.
[[ $EUID == 0 ]] && compgen -G '/usr/lib/*/faketime' >/dev/null || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lan a b c
shifted -400d a kubus up --address 10.77.0.1 >/dev/null
read -ra join < <(shifted -400d a kubus token create)
refuse "check the clocks" shifted -401d b "${join[@]}"
for host in b c; do shifted -400d $host "${join[@]}" >/dev/null; done
on c kubus down --force >/dev/null

say "after 200 days b gets a new key and certificate, and the CA's renewed one"
cp "$work/b/pki/node.key" "$work/first.key"
rm "$work/a/pki/ca.crt"
shifted -200d a kubus up --restart >/dev/null
shifted -200d b kubus up --restart >/dev/null
eventually 30 "certificate renewed" cat "$work/b/logs/machine.log"
refuse differ cmp "$work/b/pki/node.key" "$work/first.key"
cmp "$work"/{a,b}/pki/ca.crt

say "after 400 days that of c has expired, and it joins again"
shifted -2h a kubus up --restart >/dev/null
refuse "certificate expired at" on c kubus status
refuse "kubus node remove c --lost" on c kubus up
on a kubus node remove c --lost >/dev/null
read -ra join < <(on a kubus token create)
expect "c is Ready" on c "${join[@]}"

# check_pod NODE: a Pod there gets its token and the image of a, and commands reach it.
check_pod() {
  on a kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  nodeName: $1
  containers: [{name: web, image: "kubus.local/web:1", args: [-c, "echo started; sleep 600"]}]
YAML
  eventually 40 started on a kubus logs "$1"
  expect eyJ on a kubus exec "$1" -- cat /var/run/secrets/kubernetes.io/serviceaccount/token
}
on a kubus image import "$bin/../images/web.tar" >/dev/null
say "c works with a clock that is two hours ahead of a's"
check_pod c
say "b works with one that is 50 minutes behind"
shifted -170m b kubus up --restart >/dev/null
eventually 30 2 grep -c "certificate renewed" "$work/b/logs/machine.log"
check_pod b
say "ok"
