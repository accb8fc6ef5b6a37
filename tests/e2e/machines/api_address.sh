#!/usr/bin/env bash
# The API's shared address returns with a restore on a new machine, but not while the old one holds it, and can be changed.
# A copy also leaves the visitors' address alone.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
livez() { on c curl -sf --noproxy '*' -m 3 --cacert "$work/keys/ca.crt" "https://$1:6443/livez"; }
visitors_on() { on "$1" kubus get clustersettings cluster -o 'jsonpath=[{.spec.ingressAddress}]'; }
restore_on() {
  on "$1" kubus restore "$work/monday.kubus" --keys "$work/keys" >/dev/null
  on "$1" kubus up --no-node --address "$2"
}

make_lan a b c
refuse "another machine has 10.77.0.2" on a kubus up --no-node --address 10.77.0.1 --ingress-address 10.77.0.2
on a kubus up --no-node --address 10.77.0.1 --ingress-address 10.77.0.110 >/dev/null
on a kubus backup --save-keys "$work/keys" >/dev/null
on a kubus token create --control-plane --api-address 10.77.0.100 >/dev/null
eventually 30 ok livez 10.77.0.100
on a kubus backup "$work/monday.kubus" >/dev/null 2>&1

say "A copy leaves the address to the running cluster"
expect "another machine answers there" restore_on c 10.77.0.3
lacks 10.77.0.100 on c ip address
eventually 10 "[]" visitors_on c
on c kubus down >/dev/null

say "A new machine takes it"
on a kubus down >/dev/null
expect "holds the backup's --api-address 10.77.0.100" restore_on b 10.77.0.2
equal "[10.77.0.110]" visitors_on b
eventually 30 ok livez 10.77.0.100

say "It can be changed"
refuse "" on b kubus member api-address 192.0.2.1
on b kubus member api-address 10.77.0.101 >/dev/null
eventually 30 ok livez 10.77.0.101
expect 10.77.0.101 cat "$work/b/kubeconfig"
lacks 10.77.0.100 on b ip address
