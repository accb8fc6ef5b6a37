#!/usr/bin/env bash
# A dual-stack cluster of three machines: a and b share a segment with IPv6; c is behind a router, with IPv4 only and a smaller MTU.
# Pods, Services, names, policies and a load balancer over IPv6. The Pods of c are in added ranges. Needs root.
[[ $EUID == 0 && -e /proc/net/if_inet6 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lab
make_network lan
make_network far
for host in a b c router; do make_host "$host"; done
for host in a:1 b:2 router:254; do
  connect "${host%:*}" eth0 lan "10.77.0.${host#*:}/24"
  on "${host%:*}" ip address add "fd77::${host#*:}/64" dev eth0 nodad
done
connect router eth1 far 10.78.0.254/24
connect c eth0 far 10.78.0.3/24
on c ip link set eth0 mtu 1400
on router ip link set eth1 mtu 1400
on router sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'
for host in a b; do on "$host" ip route add default via 10.77.0.254; done
on c ip route add default via 10.78.0.254

up=(on a kubus up --address 10.77.0.1 --pod-cidr "10.244.0.0/23,fd44::/63" --service-cidr "10.96.0.0/16,fd96::/112")
refuse "doesn't support dual stack" "${up[@]}" --proxy-mode iptables
"${up[@]}" --load-balancer-range 10.77.0.200-10.77.0.202,fd77::200-fd77::202 >/dev/null
refuse "doesn't support dual stack" on a kubus up --restart --proxy-mode iptables
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
on a kubus range add 10.250.0.0/16 fd44:0:1::/56 >/dev/null
refuse "doesn't support dual stack" on c "${join[@]}" --proxy-mode iptables
on c kubus up --proxy-mode nftables >/dev/null
export KUBUS_STATE=$work/a
kubus() { on a "$bin/kubus" "$@"; }

# Web servers answer with their name and the client's address.
mkdir -p "$work/www/cgi-bin"
cat >"$work/www/cgi-bin/who" <<'SH'
#!/bin/sh
printf '\r\n%s sees %s\n' "$(hostname)" "$REMOTE_ADDR"
SH
chmod +x "$work/www/cgi-bin/who"
head -c 2000000 /dev/zero >"$work/www/large"
nsenter --net="$lab/router.net" busybox httpd -f -p 8080 -h "$work/www" &

for host in a b c; do on "$host" kubus image import "$bin/../images/web.tar" >/dev/null; done
pods=(a b c c2)
for pod in "${pods[@]}"; do
  cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $pod, labels: {pod: $pod}}
spec:
  nodeName: ${pod:0:1}
  terminationGracePeriodSeconds: 0
  volumes: [{name: www, hostPath: {path: $work/www}}]
  containers:
  - name: c
    image: kubus.local/web:1
    command: [/bin/httpd, -f, -p, "8080", -h, /www]
    ports: [{name: http, containerPort: 8080}]
    volumeMounts: [{name: www, mountPath: /www}]
    env:
    - {name: POD, valueFrom: {fieldRef: {fieldPath: status.podIPs}}}
    - {name: HOST, valueFrom: {fieldRef: {fieldPath: status.hostIPs}}}
YAML
done | kubus apply -f - >/dev/null
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: both}
spec:
  type: LoadBalancer
  ipFamilyPolicy: RequireDualStack
  clusterIPs: [10.96.0.80, "fd96::80"]
  loadBalancerSourceRanges: [10.77.0.254/32, "fd77::254/128"]
  selector: {pod: c}
  ports: [{port: 80, targetPort: http, nodePort: 30080}]
---
apiVersion: v1
kind: Service
metadata: {name: six}
spec:
  type: LoadBalancer
  ipFamilies: [IPv6]
  loadBalancerClass: example.org/other
  externalTrafficPolicy: Local
  healthCheckNodePort: 30082
  sessionAffinity: ClientIP
  selector: {pod: b}
  ports: [{name: http, port: 80, targetPort: http, nodePort: 30081}, {name: udp, protocol: UDP, port: 90, nodePort: 30090}]
---
apiVersion: v1
kind: Service
metadata: {name: headless}
spec: {clusterIP: None, ipFamilyPolicy: PreferDualStack, selector: {pod: b}}
YAML
declare -A four six
for pod in "${pods[@]}"; do
  eventually 60 Running kubus get pod "$pod"
  four[$pod]=$(field "$pod" status.podIPs.0.ip)
  six[$pod]=$(field "$pod" status.podIPs.1.ip)
done

# ask POD ADDRESS [PORT]: what the Pod gets from there.
ask() { kubus exec "$1" -- sh -c "printf 'GET /cgi-bin/who HTTP/1.0\r\n\r\n' | nc -w 1 $2 ${3:-8080}"; }
# reaches POD POD [ADDRESS PORT]: over IPv6, and with its own address.
reaches() { eventually 20 "$2 sees [${six[$1]}]" ask "$1" "${3:-${six[$2]}}" "${4:-8080}"; }
# from HOST ADDRESS[:PORT]: what a program of that machine gets.
from() { on "$1" curl -gsS --noproxy '*' -m 1 "http://$2/cgi-bin/who"; }
# in_network_of POD COMMAND…: runs a program of this machine there.
in_network_of() {
  local id pid
  id=$(field "$1" status.containerStatuses.0.containerID)
  pid=$(cat "$work/${1:0:1}/containerd/state/io.containerd.runtime.v2.task/k8s.io/${id#*//}/init.pid")
  nsenter --net --target "$pid" "${@:2}"
}

say "addresses and settings"
expect "${four[b]},${six[b]} 10.77.0.2,fd77::2" kubus exec b -- sh -c 'echo $POD $HOST'
expect "fd77::2" field b status.hostIPs.1.ip
expect "${six[b]}" kubus exec b -- cat /etc/hosts
expect 1400 kubus exec c -- cat /sys/class/net/eth0/mtu
expect 2 on b cat /proc/sys/net/ipv6/conf/eth0/accept_ra

say "Pods"
reaches a b
reaches a c
reaches c b
reaches c2 c
expect "via fd77::2 dev eth0" on a ip route get "${six[b]}"
expect "dev vx-" on a ip route get "${six[c]}"
eventually 20 "${four[a]}" ask a "${four[c]}"
eventually 20 "a sees" from c "[${six[a]}]:8080"
eventually 20 "sees [fd77::2]" ask b fd77::254
expect 2000 kubus exec a -- sh -c "printf 'GET /large HTTP/1.0\r\n\r\n' | nc -w 10 ${six[c]} 8080 | wc -c"
expect "mtu 1350" in_network_of c ip route get "${six[a]}"

say "Services and names"
reaches a c fd96::80 80
reaches c2 c fd96::80 80
reaches c b six 80
eventually 20 "c sees" ask c fd96::80 80
eventually 20 "${four[a]}" ask a 10.96.0.80 80
eventually 20 "c sees [fd44:" from router "[fd77::1]:30080"
eventually 20 "b sees [fd77::254]" from router "[fd77::2]:30081"
for address in 10.77.0.2 "[fd77::2]"; do eventually 20 '"localEndpoints":1' from router "$address:30082"; done
lookup() { kubus exec a -- busybox nslookup "$@"; }
expect "fd96::80" lookup -type=aaaa both.default.svc.cluster.local
expect "both.default.svc.cluster.local" lookup fd96::80
eventually 20 "${six[b]}" lookup -type=aaaa headless.default.svc.cluster.local

say "a UDP flow ends with its Service"
# The server answers one datagram.
answer='import socket, sys
s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
s.bind(("::", int(sys.argv[1])))
s.settimeout(60)
s.sendto(b"answered", s.recvfrom(9)[1])'
question='import socket
s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
s.bind(("::", 4000))
s.settimeout(3)
s.sendto(b"?", ("fd77::2", 30090))
print(s.recv(9))'
in_network_of b python3 -c "$answer" 90 &
eventually 40 answered on router python3 -c "$question"
kubus delete service six >/dev/null
on b python3 -c "$answer" 30090 &
eventually 40 answered on router python3 -c "$question"

say "a load balancer"
eventually 20 "10.77.0.200,fd77::200" kubus get service both
for address in 10.77.0.200 "[fd77::200]"; do eventually 20 "c sees" from router "$address"; done
refuse "timed out" ask a fd77::200 80
holder=$(kubus get loadbalanceraddresses fd77::200 | awk 'NR == 2 {print $3}')
[[ $holder == a ]] && next=b || next=a
kubus label node "$holder" node.kubernetes.io/exclude-from-external-load-balancers=true >/dev/null
# The router sends nothing in the meantime: only an announcement changes its entry.
mac=$(on "$next" ip -brief link show eth0 | awk '{print $3}')
eventually 20 "$mac" on router ip neighbour show fd77::200
eventually 20 "c sees" from router "[fd77::200]"
eventually_gone 20 on "$holder" sh -c "ip -brief address | grep -q fd77::200"
on router ip address add fd77::200/128 dev eth0 nodad
eventually 20 "load balancer address fd77::200" cat "$work/$next/logs/proxy.log"

say "policies"
# policy POD FIELDS
policy() {
  kubus apply -f - >/dev/null <<<"apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: p}
spec: {podSelector: {matchLabels: {pod: $1}}, $2}"
}
link_local=$(kubus exec c -- busybox ip address show eth0 | sed -n 's,.*inet6 \(fe80[^/]*\).*,\1%eth0,p')
eventually 20 "c sees [fe80" ask c2 "$link_local"
policy c 'ingress: [{from: [{podSelector: {matchLabels: {pod: a}}}, {ipBlock: {cidr: 0.0.0.0/0}}]}]'
eventually_gone 20 ask b "${six[c]}"
reaches a c
eventually 20 "c sees" ask b "${four[c]}"
refuse "timed out" ask b fd96::80 80
for address in "${six[c]}" "$link_local"; do refuse "timed out" ask c2 "$address"; done
policy c "ingress: [{from: [{ipBlock: {cidr: '::/0', except: ['${six[a]}/128']}}]}]"
reaches b c
refuse "timed out" ask a "${six[c]}"
policy c 'policyTypes: [Egress], egress: [{to: [{podSelector: {matchLabels: {pod: c2}}}], ports: [{port: http}]}]'
eventually_gone 20 ask c "${six[b]}"
in_network_of c ip neighbour flush all
reaches c c2

say "down removes rules, routes and addresses"
on "$next" kubus down --force >/dev/null
left=$(on "$next" sh -c 'nft list tables; ip6tables-save; ip -6 route; ip -6 address' | grep -E 'kubus|fd44|fd77::200' || true)
[[ -z $left ]] || { say "FAILED: left behind: $left"; exit 1; }
say "ok"
