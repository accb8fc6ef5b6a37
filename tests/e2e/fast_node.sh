#!/usr/bin/env bash
# What makes a node fast must not change how Pods behave: crun in place of runc, kubus-cni in place of the standard plugins, and
# masquerading without rules for each Pod.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/lib.sh"
source "$here/machines/lab.sh"

make_lan a outside
nsenter --net="$lab/outside.net" python3 -c 'import socketserver
class Mirror(socketserver.BaseRequestHandler):
    def handle(self): self.request.sendall(f"from {self.client_address[0]}\n".encode())
socketserver.TCPServer(("", 9000), Mirror).serve_forever()' &
on a kubus up --address 10.77.0.1 >/dev/null
on a kubus image import "$bin/../images/web.tar" >/dev/null

# [image=IMAGE] run NAME [FIELDS OF THE CONTAINER]
run() {
  on a kubus apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: Pod, metadata: {name: $1, labels: {app: $1}}, spec: {terminationGracePeriodSeconds: 1, containers: [
  {name: c, image: "${image:-kubus.local/web:1}", ${2:-"command: [sh, -c, 'echo $1 >/www/index.html; httpd -p 80 -h /www; until test -e /tmp/end; do sleep 0.1; done']"}}]}}
YAML
}
status_of() { on a kubus get pod "$1" -o json | jq -r ".status | $2"; }
started() { eventually 60 "${2:-0} true" status_of "$1" '.containerStatuses[0] | "\(.restartCount) \(.ready)"'; }
# Each runtime keeps the state of its containers in a folder of its own.
runtime_of() {
  local id
  id=$(status_of "$1" '.containerStatuses[0].containerID | sub(".*//"; "")')
  [[ ! -d $work/a/containerd/runc/k8s.io/$id ]] || echo runc
  [[ ! -d $work/a/containerd/state/crun/k8s.io/$id ]] || echo crun
}
inside() { on a kubus exec "$1" -- "${@:2}"; }
fetch() { inside "$1" sh -c "{ echo 'GET / HTTP/1.0'; echo; } | nc -w 5 $2 80"; }
# Prints a Pod's interfaces and routes, without what differs between Pods.
network_of() {
  inside "$1" sh -c 'busybox ip -4 -o address; busybox ip route; cat /sys/class/net/eth0/mtu' | sed -E 's/^[0-9]+: //; s/10\.244\.0\.([2-9]|[1-9][0-9])\b/POD/g'
}
addresses() { find "$work/a/containerd/addresses" -name '10.*' | wc -l; }
advises() {
  local name=0 fields advice
  while IFS='|' read -r fields advice; do
    run "$1$((++name))" "$fields"
    eventually 60 "$advice" status_of "$1$name" '.containerStatuses[0] | tostring'
    on a kubus delete pod "$1$name" >/dev/null
  done <<'CASES'
command: [missing]|check that the image contains the program
command: [/etc/hosts]|isn't executable
CASES
}

say "a new node uses crun"
run first && started first
equal crun runtime_of first
{ on a kubus doctor || true; } | expect "new Pods run with crun" cat
advises crun

say "a container has its loopback interface, and inherits no file of the runtime"
expect LOOPBACK,UP inside first busybox ip link show lo
equal "" inside first sh -c 'busybox ls -l /proc/1/fd | busybox grep -e ld.so -e crun || true'

if [[ -d $bin/kubus-bundle ]]; then
  say "the kernel doesn't spare a command when memory runs out"
  equal 1000 inside first cat /proc/self/oom_score_adj
fi

say "Pods get the same HOME and devices as with runc"
echo "root:x:0:0::/root:/bin/sh" >"$work/passwd"
"$bin/kubus-image" --name kubus.local/passwd:1 --add /bin/busybox=/bin/busybox --add @busybox=/bin/sh --add "$work/passwd=/etc/passwd" -o "$work/passwd.tar"
on a kubus image import "$work/passwd.tar" >/dev/null
image=kubus.local/passwd:1 run home "securityContext: {runAsUser: 1234}, command: [sh, -c, 'echo \"home is (\$HOME)\"; busybox sleep 99']"
run tun "securityContext: {capabilities: {add: [NET_ADMIN]}}, command: [sh, -c, 'busybox mknod /dev/tun c 10 200 && true </dev/tun && echo opened; sleep 99']"
eventually 60 "home is (/)" on a kubus logs home
[[ ! -c /dev/net/tun ]] || eventually 60 opened on a kubus logs tun
on a kubus delete pod home tun >/dev/null

say "mistakes in an image get advice"
"$bin/kubus-image" --name kubus.local/ghost:1 --user ghost --add /bin/busybox=/bin/busybox --add "$work/passwd=/etc/passwd" -o "$work/ghost.tar"
head -c 500000 "$work/ghost.tar" >"$work/cut.tar"
refuse "damaged or incomplete" on a kubus image import "$work/cut.tar"
on a kubus image import "$work/ghost.tar" >/dev/null
image=kubus.local/ghost:1 run ghost "command: [/bin/busybox, 'true']"
eventually 60 "lacks its USER" status_of ghost '.containerStatuses[0] | tostring'
on a kubus delete pod ghost >/dev/null

say "the second Pod needs no standard plugin, and gets the same network as the first"
on a mount -t tmpfs none "$work/a/containerd/plugins/standard/"
run second && started second
equal "$(network_of first)" network_of second
expect first fetch second "$(status_of first .podIP)"
on a kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Service, metadata: {name: second}, spec: {selector: {app: second}, ports: [{port: 80}]}}'
eventually 30 second fetch second second

say "Pods leave with the node's address, without rules of their own"
eventually 10 "from 10.77.0.1" inside second nc 10.77.0.2 9000
lacks CNI- on a iptables-save -t nat

say "each side removes the Pods of the other"
on a kubus delete pod first >/dev/null
eventually 30 1 addresses
on a umount "$work/a/containerd/plugins/standard/"
run third && started third
ln -sfn standard/bridge "$work/a/containerd/plugins/bridge"
on a kubus delete pod third >/dev/null
eventually_gone 30 on a kubus get pod third
equal 1 addresses
on a ip -o link show type veth | expect 1 grep -c 'master kb'

say "a running Pod keeps its runtime, also for a restart of its container"
on a kubus up --restart --prefer-crun off >/dev/null
run fourth && started fourth
equal runc runtime_of fourth
started second
inside second touch /tmp/end || true # the container may end before the command
started second 1
equal crun runtime_of second
advises runc
say "ok"
