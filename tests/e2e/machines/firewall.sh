#!/usr/bin/env bash
# Two machines whose firewalls drop by default, one with iptables and one with nftables: the cluster's traffic passes, other traffic
# doesn't, all rules return after a reload, and `kubus doctor` names what is wrong. Needs root.
# Environment: MODE, of the proxy; NETWORK; IPTABLES, the program of the first machine's firewall.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
iptables=${IPTABLES:-iptables-legacy}
options=(--proxy-mode "${MODE:-nftables}" --network "${NETWORK:-auto}")

make_lan a b user
for host in a b; do on "$host" ip route add default via 10.77.0.3; done
cat >"$work/iptables.rules" <<RULES
*filter
:INPUT DROP
:FORWARD DROP
-A INPUT -i lo -j ACCEPT
-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A INPUT -s 10.77.0.2 -p tcp -m multiport --dports 6443,4223,10270 -j ACCEPT
COMMIT
RULES
cat >"$work/nftables.conf" <<RULES
flush ruleset
table inet filter {
  chain input {
    type filter hook input priority 0; policy drop;
    iif lo accept
    ct state established,related accept
    ip saddr 10.77.0.1 tcp dport { 10250, 10270 } accept
  }
  chain forward { type filter hook forward priority 0; policy drop; }
}
RULES
reload() { on a nft flush ruleset && on a "$iptables-restore" <"$work/iptables.rules" && on b nft -f "$work/nftables.conf"; }
reload
firewalls() { on a "$iptables" -S && on b nft list table inet filter; }
before=$(firewalls)

on a kubus up --address 10.77.0.1 "${options[@]}" >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" "${options[@]}" >/dev/null
export KUBUS_STATE=$work/a
kubus() { on a "$bin/kubus" "$@"; }
for host in a b; do
  on "$host" kubus image import "$bin/../images/web.tar" >/dev/null
  cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $host, labels: {host: $host}}
spec:
  nodeName: $host
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    imagePullPolicy: Never
    ports: [{containerPort: 8080, hostPort: 81}]
    command: [/bin/sh, -c, "echo pod-$host > /www/index.html; exec httpd -f -p 8080 -h /www"]
YAML
done | kubus apply -f - >/dev/null
echo '{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: NodePort, selector: {host: b}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}}' |
  kubus apply -f - >/dev/null
for host in a b; do eventually 60 Running kubus get pod "$host"; done
ip_a=$(field a status.podIP) ip_b=$(field b status.podIP)
service=$(kubus get service web -o json | sed -n 's/.*"clusterIP": "\(.*\)".*/\1/p')
echo outside >"$work/index.html"
nsenter --net="$lab/user.net" python3 -m http.server -d "$work" 8080 >/dev/null 2>&1 &

get() { on "$1" curl -sS -m 1 "http://$2/index.html"; }
# from_pod HOST ADDRESS:PORT; it needs no control plane.
from_pod() { nsenter -n -t "$(web_servers "$1")" curl -sS -m 1 "http://$2/index.html"; }
traffic() {
  eventually 10 pod-b from_pod a "$ip_b:8080"
  eventually 10 pod-a from_pod b "$ip_a:8080"
  eventually 10 pod-b get a "$ip_b:8080"
  for host in a b; do
    eventually 10 pod-b from_pod "$host" "$service"
    eventually 10 outside from_pod "$host" 10.77.0.3:8080
    eventually 10 "pod-$host" get "$host" 127.0.0.1:81
  done
  for address in 10.77.0.1:30080 10.77.0.2:30080 10.77.0.2:81; do eventually 10 pod-b get user "$address"; done
}

say "the cluster's traffic passes, and no other"
traffic
on user ip route add "$ip_b" via 10.77.0.2
refuse "timed out" get user "$ip_b:8080"

say "doctor tries the paths, and names a stopped process and a closed firewall"
doctor() { on "$1" kubus doctor || true; }
expect "Pods reach Pods on b, the API, the Service default/web, the DNS server" doctor a
expect "Pods reach the API, the Service default/web, the DNS server" doctor b
on b sh -c 'echo 0 >/proc/sys/net/ipv4/ip_forward'
expect "sysctl -w net.ipv4.ip_forward=1" doctor b
on b sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
proxy=$(pid_on b proxy)
kill -STOP "$proxy"
on b nft flush chain inet filter input \; add rule inet filter input iifname '{ lo, eth0 }' tcp dport != 10250 accept \; \
  add rule inet filter input iifname '{ lo, eth0 }' meta l4proto != tcp accept
report=$(doctor a & doctor b; wait)
kill -CONT "$proxy"
for line in "proxy on b doesn't answer" "proxy doesn't answer: its process is stopped" "the DNS server: this machine's firewall drops" \
  "the port 10250 of b is closed"; do
  expect "$line" echo "$report"
done

say "all rules return after a reload, also for a proxy that has started without a control plane"
eventually 20 "$ip_b" sh -c "cat $work/b/proxy/rules.*"
store=$(pid_of store)
kill -STOP "$store"
KUBUS_STATE=$work/b kill_component proxy
reload
traffic
reload
traffic
kill -CONT "$store"

say "a Pod whose rules were removed ends, and so does its hostPort"
kubus delete pod a >/dev/null
eventually_gone 30 on a sh -c "nft list ruleset | grep 'dport 81 '"

say "down leaves the firewalls as they were"
lab_rests
for host in b a; do on "$host" kubus down >/dev/null; done
diff <(echo "$before") <(firewalls)
diff <(echo "table inet filter") <(on b nft list tables | grep -v 'ip nat\|ip filter')
say passed
