#!/usr/bin/env bash
# firewalld with its table locked, as is the default since 2.2, and unlocked. A second machine is made of namespaces.
source "$(dirname "$0")/lib.sh"
far_address=198.51.100.2
# far COMMAND…: runs it on the second machine.
far() { KUBUS_STATE=$work/far nsenter --net=/run/netns/far "$@"; }
# serve ADDRESS:PORT [far]: a web server that answers with its port.
serve() {
  mkdir "$work/$1"
  echo "port ${1#*:}" >"$work/$1/index.html"
  ${2:-} busybox httpd -p "$1" -h "$work/$1"
}
rules() { nft list table inet firewalld; }
pods_work() {
  eventually 20 "hello from shop-" fetch client http://shop/
  expect "hello from shop-" fetch client "http://$shop_pod:8080/"
  expect "port 7000" fetch client "http://$far_address:7000/"
  inside client 'nc -w 3 $KUBERNETES_SERVICE_HOST 443 </dev/null'
  expect "hello from shop-" far curl -sS -m 3 http://192.0.2.10:30080/
}
rest_is_closed() {
  refuse "can't connect" fetch client http://192.0.2.10:7001/
  refuse "Failed to connect" far curl -sS -m 3 http://192.0.2.10:7001/
}

ip netns add far
ip link add lan up type veth peer name eth0 netns far
ip address add 198.51.100.1/24 dev lan
far sh -ec "ip link set lo up; ip link set eth0 up; ip address add $far_address/24 dev eth0; ip route add default via 198.51.100.1"
serve "$far_address:7000" far
serve 192.0.2.10:7001
expect "port 7001" far curl -sS -m 3 http://192.0.2.10:7001/
systemctl start firewalld
refuse "Operation not permitted" nft add chain inet firewalld locked

say "Pods reach each other, Services, DNS, the API and the outside"
start_shop
pod client "sleep 10000"
running client
shop_pod=$(kubus get pods -l app=shop -o json | jq -r '.items[0].status.podIP')
pods_work
rest_is_closed
refuse "Failed to connect" far curl -sS -m 3 "http://$shop_pod:8080/"

say "a machine joins through the ports that up has named; that reloads firewalld"
read -ra join < <(kubus token create | grep -o 'join .*')
refuse "Failed to connect" far curl -sSk -m 3 https://192.0.2.10:6443/
eval "$(sed -n 's/.*run `\(firewall-cmd .*\)`$/\1/p' "$work/up" | head -n 1)"
firewall-cmd --quiet --add-port=7002/tcp
pods_work
KUBUS_SERVICE=off far unshare --mount --uts sh -c 'hostname far && exec "$@"' sh "$bin/kubus" "${join[@]}"
eventually 20 "hello from shop-" far curl -sS -m 3 "http://$shop_pod:8080/"
pod remote "echo remote > /www/index.html; exec httpd -f -p 8080 -h /www" "" "nodeName: far"
running remote
expect remote fetch client "http://$(value pod/remote .status.podIP):8080/"
eventually 20 "hello from shop-" fetch remote http://shop/
firewall-cmd --quiet --query-port=7002/tcp # another reload would have removed it
rest_is_closed
lacks "other machines" sh -c "$bin/kubus doctor || true"
far "$bin/kubus" down --force >/dev/null

say "down removes the policies"
kubus delete pod client >/dev/null
kubus down --force >/dev/null
equal "" find /etc/firewalld -name 'kubus*'
lacks 10.244. rules

say "with an unlocked table, the rules go into that table"
sed -i 's/^NftablesTableOwner=.*/NftablesTableOwner=no/' /etc/firewalld/firewalld.conf
systemctl restart firewalld
lacks kubus rules
kubus up >/dev/null
kubus patch node guest -p '{"spec":{"taints":null}}' >/dev/null # the join has tainted it
kubus cordon far >/dev/null
pod client "sleep 10000"
running client
pod server "echo hello from shop-0 > /www/index.html; exec httpd -f -p 8080 -h /www"
running server
shop_pod=$(value pod/server .status.podIP)
firewall-cmd --quiet --reload
eventually 20 KUBUS-FWD rules
pods_work
rest_is_closed
equal "" find /etc/firewalld -name 'kubus*'
kubus down --force >/dev/null
lacks KUBUS rules
say ok
