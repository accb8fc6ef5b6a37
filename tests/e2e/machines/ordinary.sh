#!/usr/bin/env bash
# What ordinary machines and applications do: a share hangs, an ad blocker takes port 53, addresses come and go. Needs root.
[[ $EUID == 0 && -c /dev/fuse ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"

make_lan a b
on a ip route add default via 10.77.0.254
on a kubus up --schedulable --kubelet-arg 'allowed-unsafe-sysctls=net.core.*' >/dev/null
on a kubus image import "$bin/../images/web.tar" >/dev/null
# pod NAME COMMAND [MORE OF THE SPEC] [MORE OF THE CONTAINER] [NODE]
pod() {
  on a kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1, labels: {app: $1}}, spec: {${3:-} terminationGracePeriodSeconds: 0,
    nodeSelector: {kubernetes.io/hostname: ${5:-a}}, containers: [{${4:-} name: c, image: 'kubus.local/web:1', command: [sh, -c, '$2']}]}}"
}
claim() { on a kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}"; }
inside() { on a kubus exec "$1" -- sh -c "$2"; }
resolves() { inside web 'busybox nslookup -type=a kubernetes.default.svc.cluster.local.'; }
mount_data='volumeMounts: [{name: v, mountPath: /d}],'

say "A Pod has a path on a share that hangs"
mkdir "$work/nas"
# Nobody answers the kernel's requests, for as long as this process holds the device.
# shellcheck disable=SC2016
on a bash -c 'exec 3<>/dev/fuse; mount -i -n -c -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 share "$0" && echo $$ >"$0.pid" && exec sleep 300' "$work/nas" &
eventually 10 nas.pid find "$work" -maxdepth 1 -name nas.pid -size +0
pod media 'exec sleep 1000' "volumes: [{name: v, hostPath: {path: $work/nas/films, type: DirectoryOrCreate}}]," "$mount_data"

say "Others start: one listens on port 80 without root, with a sysctl that the administrator allows"
pod web 'echo hello >/dev/shm/index.html; exec httpd -f -p 80 -h /dev/shm' 'securityContext: {runAsUser: 101, sysctls: [{name: net.core.somaxconn, value: "777"}]},'
claim rows
pod db 'mkdir -p -m 700 /d/pg; rm -f /d/stop; until [ -e /d/stop ]; do sleep 0.2; done' \
  'securityContext: {runAsUser: 999, fsGroup: 999}, volumes: [{name: v, persistentVolumeClaim: {claimName: rows}}],' "$mount_data"
pod slow 'exec sleep 1000' '' 'readinessProbe: {exec: {command: [sh, -c, "echo >>/tmp/tries; sleep 777; true"]}, timeoutSeconds: 2, periodSeconds: 3},'
eventually 60 777 inside web 'cat /proc/sys/net/core/somaxconn'
eventually 30 "$work/nas/films doesn't answer" on a kubus get pod media -o yaml

say "The Ingress answers at a floating address"
on a kubus apply -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
YAML
on a ip address add 10.77.0.100/32 dev eth0
eventually 30 hello on b curl -s --noproxy '*' http://10.77.0.100/

say "Other programs take port 53, and the cluster's names still resolve"
pod blocker 'exec sleep 1000' '' 'ports: [{containerPort: 53, hostPort: 53, protocol: UDP}],'
on a kubus wait --for=condition=Ready pod/blocker --timeout 60s >/dev/null
expect 10.96.0.1 resolves
on a python3 -c 'import socket; socket.create_server(("", 53)); socket.socket(type=socket.SOCK_DGRAM).bind(("", 53))'

say "A Pod without a Service reaches its own host port"
pod mirror 'echo me >/dev/shm/index.html; exec httpd -f -p 80 -h /dev/shm' '' 'ports: [{containerPort: 80, hostPort: 9090}],'
eventually 60 found inside mirror 'busybox timeout 2 busybox wget -qO- http://10.77.0.1:9090/ && echo found'

say "A plan knows the sysctls that the node allows"
with_sysctl() {
  on a kubus plan -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: tuned}, spec: {securityContext: {sysctls: [{name: $1, value: '1024'}]},
    containers: [{name: c, image: 'kubus.local/web:1'}]}}"
}
lacks sysctl\ net with_sysctl net.core.somaxconn
refuse allowed-unsafe-sysctls with_sysctl kernel.msgmax
refuse 'net.*.x' on a kubus up --restart --kubelet-arg 'allowed-unsafe-sysctls=net.*.x'

say "Probes that time out leave no processes"
# shellcheck disable=SC2016
eventually 30 enough inside slow '[ "$(wc -l </tmp/tries)" -ge 5 ] && echo enough'
left=$(inside slow 'ps -o stat,args' | grep -c 'sleep 777$\|^Z' || true)
((left <= 2)) || { say "FAILED: $left processes of probes are left"; exit 1; }

say "A restart, while the share hangs and a policy refuses changes of Nodes"
on a kubus apply -f - >/dev/null <<'YAML'
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: frozen}, spec: {validations: [{expression: "false"}],
 matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [nodes], operations: [UPDATE]}]}}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: frozen}, spec: {policyName: frozen, validationActions: [Deny]}}
YAML
on a kubus up --restart --free-dns-port off >/dev/null
eventually 20 700 inside db 'busybox stat -c %a /d/pg'
on a kubus delete validatingadmissionpolicybinding frozen >/dev/null
inside db 'touch /d/stop' || true # the container may end first
eventually 30 "restartCount: 1" on a kubus get pod db -o yaml
eventually 20 700 inside db 'busybox stat -c %a /d/pg'

say "On port 53, as on upgraded nodes, the DNS doesn't lose its questions to the host port"
expect 10.96.0.10:53 on a ss -Hlun
eventually 10 10.96.0.1 resolves

say "The share returns, and its Pod starts"
on a umount -l -c "$work/nas"
kill "$(<"$work/nas.pid")"
on a kubus wait --for=condition=Ready pod/media --timeout 60s >/dev/null
on a kubus delete pod slow >/dev/null

say "A worker returns with another address, and keeps its name and files"
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
claim notes
pod notes 'echo start >>/d/log; exec sleep 1000' 'volumes: [{name: v, persistentVolumeClaim: {claimName: notes}}],' "$mount_data" b
eventually 60 start inside notes 'cat /d/log'
on b kubus down >/dev/null
on b ip address flush eth0
on b ip address add 10.77.0.77/24 dev eth0
expect "no longer has 10.77.0.2; using 10.77.0.77" on b kubus up
eventually 60 2 inside notes 'wc -l </d/log'
eventually 30 hello inside notes "printf 'GET / HTTP/1.0\r\n\r\n' | nc -w 2 web 80"
