#!/usr/bin/env bash
# A machine dies and returns after a week, another gets a new address, a third has the host name of a node.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"

make_lan a b c twin
shifted -7d a kubus up --address 10.77.0.1 --node-grace-seconds 15 >/dev/null
read -ra join < <(shifted -7d a kubus token create)
for host in b c; do shifted -7d $host "${join[@]}" >/dev/null; done
for host in b c; do on $host kubus image import "$bin/../images/web.tar" >/dev/null; done
sed '/terminationGracePeriodSeconds/i\      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]' \
  "$here/../../../compose/examples/shop.yaml" | on a kubus apply -f - >/dev/null
on a kubus rollout status deployment/shop >/dev/null
pods_on() { on a kubus get pods -o wide | grep -w "$1"; }
ready_on() { pods_on "$1" | grep -c "1/1 *Running"; }
answers() { for _ in {1..10}; do on twin curl -sS -m 2 "http://$1:30080/" || return; done; }
expect Running pods_on c

say "host names that nodes have"
for name in a B; do
  on twin hostname $name
  refuse "choose another name with --node" on twin "${join[@]}"
done

say "c dies; its Pods are replaced"
kill_host c eth0 lan
eventually 40 NotReady on a kubus get node c
eventually 60 3 ready_on b
eventually 10 hello answers 10.77.0.2

say "it returns after a week, and takes Pods again"
for host in a b; do on $host kubus up --restart >/dev/null; done
make_host c
connect c eth0 lan 10.77.0.3/24
expect "c is Ready" on c kubus up
eventually_gone 40 pods_on c
eventually 20 hello answers 10.77.0.3
on a kubus scale deployment/shop --replicas 4 >/dev/null
eventually 40 1 ready_on c

say "b gets another address, and another machine its range for Pods"
on b ip address flush eth0
on b ip address add 10.77.0.22/24 dev eth0
refuse "no longer has the address 10.77.0.2." on b kubus status
on a kubus node remove b --lost >/dev/null
refuse "unknown or has expired" on b "${join[@]}"
read -ra join < <(on a kubus token create)
on twin "${join[@]}" --node twin >/dev/null
on a kubus cordon twin >/dev/null
expect "b is Ready" on b "${join[@]}"
on a kubus drain c >/dev/null
eventually 60 4 ready_on b
eventually 20 hello answers 10.77.0.3
say "ok"
