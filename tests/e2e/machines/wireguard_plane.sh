#!/usr/bin/env bash
# A replicated control plane switches to WireGuard while a node is off. A machine behind NAT then serves a webhook to each gateway, and is
# upgraded. Needs root.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/web.sh"
source "$here/nat.sh"
source "$here/plane.sh"

make_plane
make_nat r 10.77.0.9 x
install_on x 7.3.0
for host in a b c n; do install_on "$host" 7.3.1; done
start_plane --schedulable --node-grace-seconds 20
start_web a b c n

say "a node that is off switches when it returns"
on n kubus down --force >/dev/null
eventually 60 NotReady on a kubus get node n
read -ra earlier < <(on a kubus token create --control-plane)
expect "are cut off until then: n" on b kubus up --network wireguard
on n kubus up >/dev/null
eventually 30 WireGuard on n kubus status

say "a machine behind NAT is no member, and a blocked UDP port is named"
refuse "token" on x "${earlier[@]}"
read -ra join < <(on a kubus token create --control-plane)
refuse "can't join the control plane" on x "${join[@]}"
on r nft 'add table ip blocked; add chain ip blocked c { type filter hook forward priority 0; }; add rule ip blocked c udp dport 4228 drop'
read -ra join < <(on c kubus token create)
expect "x, which is behind NAT, gets no answers" on x "${join[@]}"
refuse "reached through the tunnel" on a kubus doctor
eventually 60 "no machine answers in its WireGuard tunnel" on a kubus why node/x
expect network-unavailable on a kubus describe node/x
expect "[a b c n]" in_service a
on x kubus up --restart >/dev/null
reported() { on a kubus get node x -o json | jq -r '.metadata.annotations["kubus.io/wireguard-unreached"]'; }
eventually 30 "*,a" reported
lacks MachineReachable on a kubus describe node/x
on r nft delete table ip blocked

say "each gateway reaches a webhook behind NAT"
eventually 120 "[a b c n x]" in_service a
find_pods
all_reach a n x
cp "$here/../extension_server.py" "$work/a/pki/front-proxy-ca.crt" "$work"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=toys -addext subjectAltName=DNS:toys.default.svc \
  -keyout "$work/server.key" -out "$work/server.crt" 2>/dev/null
cat "$work"/server.{crt,key} >"$work/server.pem"
on a kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: toys, labels: {app: toys}}
spec:
  nodeName: x
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    command: [busybox, chroot, /host, /usr/bin/python3, $work/extension_server.py, $work]
    volumeMounts: [{name: host, mountPath: /host}]
  volumes: [{name: host, hostPath: {path: /}}]
---
{apiVersion: v1, kind: Service, metadata: {name: toys}, spec: {selector: {app: toys}, ports: [{port: 443, targetPort: 8443}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: toys}
webhooks:
- name: toys.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {caBundle: $(base64 -w 0 "$work/server.crt"), service: {namespace: default, name: toys}}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
YAML
try_map() { on "$1" kubectl --kubeconfig "$work/$1/kubeconfig" --cache-dir "$work/cache" create configmap refused --dry-run=server 2>&1 || true; }
for host in a b c; do
  eventually 60 "refused by the Pod" try_map "$host"
  expect hello on "$host" kubus exec "${pod[x]}" -- echo hello
done
on a kubus delete validatingwebhookconfiguration toys >/dev/null

say "an upgrade keeps its tunnel and its Pods"
before="$(tunnel_process x) $(web_servers x)"
on a kubus upgrade >/dev/null
expect 7.3.1 on x kubus --version
equal "$before" echo "$(tunnel_process x) $(web_servers x)"
all_reach a x

say "a restore on a new machine that takes the name of a joined one"
on a kubus backup "$work/all.kubus" >/dev/null
for host in x n c b a; do on "$host" kubus down --force >/dev/null; done
install_on user 7.3.1
mkdir -p "$work/user"
cp -r "$work/a/pki" "$work/user"
on user kubus restore "$work/all.kubus" >/dev/null
on user kubus up --node x --address 10.77.0.5 >/dev/null
eventually 60 10.77.0.5 on user kubus get node x -o wide
has_new_key() { on user kubus get node x -o yaml | grep -F "$(on user wg show "$(tunnel user)" public-key)"; }
eventually 60 wireguard-key has_new_key
say ok
