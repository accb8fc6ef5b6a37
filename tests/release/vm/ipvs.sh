#!/usr/bin/env bash
# --proxy-mode ipvs: the kernel's virtual servers, clients of each kind, connections that outlive changes, and other modes.
source "$(dirname "$0")/lib.sh"
# The server answers each line with its name and the client's address.
server() { pod "$1" "exec busybox chroot /host python3 $work/lines.py $1" "volumeMounts: [{name: host, mountPath: /host}]" "volumes: [{name: host, hostPath: {path: /}}]"; }
cat >"$work/lines.py" <<'PY'
import socketserver, sys
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for _ in self.rfile:
            self.wfile.write(f"{sys.argv[1]} {self.client_address[0]}\n".encode())
socketserver.ThreadingTCPServer(("", 8080), Handler).serve_forever()
PY
ask() { echo | "${@:3}" busybox nc -w 3 "$1" "$2"; }
from_pod() { inside "$1" "echo | nc -w 3 $ip 80"; }
names() { for _ in 1 2 3 4; do ask "$ip" 80; done | cut -d ' ' -f 1 | sort -u | xargs printf '<%s>'; }
servers() { ipvsadm -Sn | grep -F -- "$ip:80"; }
on_connection() { echo >&"$connection" && timeout 5 head -n 1 <&"$connection"; }

start_node_with_image --proxy-mode ipvs
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Service, metadata: {name: web},
  spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}}'
ip=$(value service/web .spec.clusterIP)
server web-1
pod client "sleep 1000"
running web-1 client
first=$(value pod/web-1 .status.podIP)
ip netns add outside
ip link add door up type veth peer name eth0 netns outside
ip address add 198.51.100.1/24 dev door
ip -n outside address add 198.51.100.2/24 dev eth0
ip -n outside link set eth0 up
ip -n outside route add default via 198.51.100.1

say "the node, a Pod, the server itself and another machine reach the Service"
eventually 20 "-a -t $ip:80 -r $first:8080 -m -w 1" servers
eventually 20 web-1 ask "$ip" 80
equal "web-1 $(value pod/client .status.podIP)" from_pod client
expect web-1 from_pod web-1
expect web-1 ask 192.0.2.10 30080
expect web-1 ask 192.0.2.10 30080 ip netns exec outside
refuse "Connection refused" ask "$ip" 81

say "the clients of a fenced Pod are reset"
# hold NAME ADDRESS/PORT [COMMAND…]
hold() {
  "${@:3}" bash -c "exec <>/dev/tcp/$2; echo >&0; LC_ALL=C timeout 60 cat" >"$work/held.$1" 2>&1 &
  eventually 10 web-1 cat "$work/held.$1"
}
hold node "$ip/80"
hold pod "$ip/80" nsenter -n -t "$(pgrep -nf 'sleep 1000')"
hold outside 192.0.2.10/30080 ip netns exec outside
fenced=fenced-$(value pod/web-1 .metadata.uid)
kubus apply -f - >/dev/null <<<"{apiVersion: kubus.io/v1, kind: AddressSet, spec: {addresses: [$first]},
  metadata: {name: $fenced, namespace: kube-public, annotations: {kubus.io/fenced-node: $(value pod/web-1 .spec.nodeName)}}}"
for held in "$work"/held.*; do eventually 10 "reset by peer" cat "$held"; done
refuse "" ask "$ip" 80
refuse "" from_pod client
kubus delete addressset "$fenced" -n kube-public >/dev/null
eventually 20 web-1 ask "$ip" 80

say "a connection outlives a restart of the proxy"
exec {connection}<>"/dev/tcp/$ip/80"
expect web-1 on_connection
kill_component proxy
server web-2
eventually 60 "<web-1><web-2>" names
expect web-1 on_connection

say "an endpoint that is removed keeps its connections, and gets no new ones"
kubus label pod web-1 app=old --overwrite >/dev/null
eventually 20 "-r $first:8080 -m -w 0" servers
equal "<web-2>" names
expect web-1 on_connection
kubus label pod web-1 app=web --overwrite >/dev/null
eventually 20 "<web-1><web-2>" names

say "also if it was the last one; then new connections are refused"
kubus label pod web-1 app=old --overwrite >/dev/null
kubus delete pod web-2 >/dev/null
eventually_gone 20 ask "$ip" 80
refuse "Connection refused" ask "$ip" 80
expect web-1 on_connection
exec {connection}>&-

say "a server without endpoints and connections is deleted"
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Service, metadata: {name: unused}, spec: {selector: {app: old}, ports: [{port: 81}]}}'
unused=$(value service/unused .spec.clusterIP)
eventually 20 "$unused:81" ipvsadm -Sn
kubus delete service unused >/dev/null
eventually_gone 30 ipvsadm -Ln -t "$unused:81"

say "other modes, and down, remove the servers"
kubus label pod web-1 app=web --overwrite >/dev/null
eventually 20 web-1 ask "$ip" 80
kubus up --restart --proxy-mode nftables >/dev/null
eventually_gone 20 servers
expect web-1 from_pod client
kubus up --restart --proxy-mode ipvs >/dev/null
eventually 20 "$first" servers
expect web-1 from_pod client
kubus down --force >/dev/null
equal "" ipvsadm -Sn
equal "" ip route show table local proto 201
say ok
