#!/usr/bin/env bash
# The standby keeps a Pod's images. After a failover, nothing reaches the old Pod, although its machine runs and knows nothing of the switch.
[[ $EUID == 0 ]] || exit 77
command -v docker-registry >/dev/null && command -v htpasswd >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/../pool_lib.sh"
source "$here/lab.sh"
source "$here/pushed_app.sh"

make_lan a b c user
admin() { on a kubus "$@"; }
standby() { admin get volumestandby data -o 'jsonpath={.status.phase} [{.status.obstacle}]'; }
images_of_c() { on c ctr -a "$(sed -n 's/^  address = "\(.*\)"/\1/p' "$work/c/containerd/config.toml" | head -n 1)" -n k8s.io images ls -q; }
old_rows() { on b sh -c "cat $work/b/kubelet/pool/volumes/*/rows"; }
set_password() {
  jq -n --arg password "$1" '{apiVersion: "v1", kind: "Secret", metadata: {name: "login"}, type: "kubernetes.io/dockerconfigjson",
    stringData: {".dockerconfigjson": {auths: {"10.77.0.1:5000": {username: "jane", $password}}} | tojson}}' | admin apply -f - >/dev/null
}
# pod_on NODE NAMESPACE NAME IMAGE
pod_on() {
  admin apply -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: $3, namespace: $2}, spec: {nodeName: $1,
    terminationGracePeriodSeconds: 0, containers: [{name: c, image: '$4', command: [sleep, '1000']}]}}"
}

htpasswd -Bbn jane secret >"$work/htpasswd"
echo "{version: 0.1, storage: {inmemory: {}}, http: {addr: ':5000'}, auth: {htpasswd: {realm: here, path: $work/htpasswd}}}" >"$work/registry.yml"
nsenter --net="$lab/a.net" docker-registry serve "$work/registry.yml" >/dev/null 2>&1 &
admin up --address 10.77.0.1 --ingress on >/dev/null
read -ra join < <(admin token create)
join+=(--pool 512Mi --registry-mirror private.invalid=http://10.77.0.1:5000)
on b "${join[@]}" >/dev/null
admin image import "$bin/../images/web.tar" >/dev/null
for name in pushed unused; do
  archive $name:1 $name
  admin image import "$work/image.tar" -n default >/dev/null
done
archive tool:1 private
on a python3 "$here/../push.py" "$work/image.tar" 5000 tool 1 jane:secret
set_password secret
claim data 20Mi
admin annotate pvc data kubus.io/standby=true >/dev/null
admin apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      imagePullSecrets: [{name: login}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      initContainers:
        - {name: private, image: "private.invalid/tool:1", args: ["0"]}
        - {name: pushed, image: "cluster.kubus.local/default/pushed:1", args: ["0"]}
      containers:
        - name: c
          image: kubus.local/web:1
          imagePullPolicy: Never
          command: [busybox, nc, -ll, -p, "5432", -e, sh, -c, "cat >>/data/rows"]
          volumeMounts: [{name: data, mountPath: /data}]
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {type: NodePort, selector: {app: db}, ports: [{port: 5432, nodePort: 30432}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: db}, spec: {defaultBackend: {service: {name: db, port: {number: 5432}}}}}
YAML
eventually 60 Running admin get pod db-0

say "the standby reports a missing image, and fetches imported, pushed and private ones"
set_password wrong
on c "${join[@]}" --proxy-mode iptables >/dev/null
eventually 60 'the standby lacks image "private.invalid/tool:1"' standby
expect "rejected the credentials" standby
set_password secret
eventually 60 "Current []" standby

say "another namespace can't use the private image"
pod_on c kube-system borrower private.invalid/tool:1
pod_on c default unused cluster.kubus.local/default/unused:1
eventually 30 "requires credentials" admin get pod borrower -n kube-system -o json
eventually 60 Running admin get pod unused
admin delete pod borrower -n kube-system --wait >/dev/null
admin delete pod unused --wait >/dev/null

say "the collector spares them, also just after a start"
set_password wrong
has_unused() { images_of_c | grep -F unused; }
on c kubus up --restart --kubelet-arg image-gc-high-threshold=1 --kubelet-arg image-gc-low-threshold=0 \
  --kubelet-arg minimum-image-ttl-duration=0s >/dev/null
eventually_gone 40 has_unused
for image in kubus.local/web:1 default/pushed:1 private.invalid/tool:1; do expect $image images_of_c; done

say "a failover resets the clients that wait, on every path"
old=$(admin get pod db-0 -o 'jsonpath={.status.podIP}')
service=$(admin get service db -o 'jsonpath={.spec.clusterIP}')
# hold NAME ADDRESS/PORT COMMAND…: sends the name, and waits for an answer. The command enters the client's network.
hold() {
  "${@:3}" bash -c "exec <>/dev/tcp/$2; echo $1 >&0; LC_ALL=C timeout 100 cat" >"$work/held.$1" 2>&1 &
  eventually 10 "$1" old_rows
}
for host in a c; do pod_on $host default client-$host kubus.local/web:1; done
for host in a c; do
  eventually 60 Running admin get pod client-$host
  client=$(processes_of $host | xargs ps -o pid=,comm= -p | awk '$2 == "sleep" { print $1 }')
  hold $host-pod-service "$service/5432" nsenter -n -t "$client"
  hold $host-pod-headless "$old/5432" nsenter -n -t "$client"
  on $host ip route add "$service" dev eth0 # in place of a default route
  hold $host-node-service "$service/5432" on $host
done
hold a-nodeport 10.77.0.1/30432 on user
hold c-nodeport 10.77.0.3/30432 on user
on user curl -si --max-time 100 -d x http://10.77.0.1/ingress >"$work/ingress" &
eventually 10 /ingress old_rows
eventually 30 "Current []" standby
hung=("$(<"$work/b/run/supervisor.pid")" "$(pid_on b kubelet)" "$(pid_on b proxy)")
trap 'end_lab kill -CONT "${hung[@]}"' EXIT
kill -STOP "${hung[@]}"
admin node failover b --yes --force >/dev/null
for held in "$work"/held.*; do eventually 15 "reset by peer" cat "$held"; done
eventually 15 502 cat "$work/ingress"

say "new connections reach only the new Pod, also after a proxy's restart and the move's deletion"
send() { on "$1" env LC_ALL=C timeout 5 bash -c "echo late >/dev/tcp/$2/5432"; }
admin delete volumemoves --all >/dev/null
KUBUS_STATE=$work/a kill_component proxy
eventually 60 "" send a "$service"
eventually 10 late admin exec db-0 -c c -- cat /data/rows
for host in a c; do refuse refused send $host "$old"; done
refuse refused admin exec client-c -- busybox nc "$old" 5432
lacks late old_rows
send b "$old"
eventually 15 late old_rows

say "the block ends with the old Pod"
fence_of() { on "$1" nft list tables | grep -e -fence; }
kill -CONT "${hung[@]}"
for host in a b c; do eventually_gone 60 fence_of $host; done
eventually 60 aside admin get localsnapshots
set_password secret

say "no new Pod gets a fenced address"
last=$(admin get pod client-a -o 'jsonpath={.status.podIP}')
after_last() { echo "${last%.*}.$((${last##*.} + $1))"; }
admin apply -f - >/dev/null <<<"{apiVersion: kubus.io/v1, kind: AddressSet, spec: {addresses: [$(after_last 1), 10.77.0.2, no address]},
  metadata: {name: fenced-test, namespace: kube-public, annotations: {kubus.io/fenced-node: a}}}"
eventually 10 fence fence_of a
lacks 10.77.0.2 on a nft "list $(fence_of a)"
pod_on a default later kubus.local/web:1
eventually 30 "$(after_last 2)" admin get pod later -o 'jsonpath={.status.podIP}'
say passed
