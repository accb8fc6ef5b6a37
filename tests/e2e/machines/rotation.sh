#!/usr/bin/env bash
# Replaces the CA and the key of service accounts on three members and a node, under load. Prints the numbers of failed requests and
# of restarted Pods, which must be 0.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
source "$here/web.sh"

load=$(realpath "$here/../strict_load.py")
maps=/api/v1/namespaces/default/configmaps
gateways=(https://{10.77.0.{1,2,3},"$api"}:6443"$maps")
k() { on a kubectl --kubeconfig "$work/a/kubeconfig" --cache-dir "$work/cache" "$@"; }
# start NAME ARGUMENT…: a client on the user's machine. passes NAME: waits for ten further requests. stop NAME: none has failed.
start() { on user "$load" "$work/$1.stop" --progress "$work/$1.progress" "${@:2}" >"$work/$1.result" & }
passes() {
  touch "$work/$1.progress"
  eventually 60 more awk -v n="$(($(wc -l <"$work/$1.progress") + 10))" 'NR == n { print "more" }' "$work/$1.progress"
}
stop() {
  passes "$1"
  touch "$work/$1.stop"
  eventually 60 answered cat "$work/$1.result"
  say "$1: $(<"$work/$1.result")"
  expect ", 0 failed" cat "$work/$1.result"
}
containers() { k get pods -o json | jq -r '.items[] | .metadata.uid as $pod | .status.containerStatuses[] | "\($pod) \(.containerID) \(.restartCount)"' | sort; }
secret() { k get secret robot -o json | jq -r --arg key "$1" '.data[$key] // error | @base64d'; }
# code_of CA URL CURL-OPTION…: the status of a request; 000 if TLS fails.
code_of() { on user curl -s -m 30 -o /dev/null -w '%{http_code}' --cacert "$1" "${@:2}" || true; }
old_admin=(--cert "$work/pki/admin.crt" --key "$work/pki/admin.key")
new_admin=(--cert "$work/a/pki/admin.crt" --key "$work/a/pki/admin.key")

make_plane
start_plane
start_web a b c n
on a kubus user create ann --role edit -n default --kubeconfig "$work/ann.yaml" >/dev/null
awk '$1 == "token:" { print $2 }' "$work/ann.yaml" | tr -d '"' >"$work/ann.token"
mkdir "$work/pod"
k apply -f - >/dev/null <<YAML
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: view},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}, subjects: [{kind: ServiceAccount, name: default, namespace: default}]}
---
{apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token,
 metadata: {name: robot, annotations: {kubernetes.io/service-account.name: default}}}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  nodeName: "n"
  terminationGracePeriodSeconds: 0
  volumes:
  - {name: host, hostPath: {path: /}}
  - {name: access, projected: {sources: [{serviceAccountToken: {path: token}}, {configMap: {name: kube-root-ca.crt}}]}}
  containers:
  - name: client
    image: kubus.local/web:1
    volumeMounts: [{name: host, mountPath: /host}, {name: access, mountPath: /host$work/pod}]
    command:
    - /bin/sh
    - -c
    - busybox chroot /host $(python3 -c 'import sys; print(sys.executable)') $load $work/pod.stop --progress $work/pod.progress
      --ca $work/pod/ca.crt --token $work/pod/token https://\$KUBERNETES_SERVICE_HOST$maps/kube-root-ca.crt >/host$work/pod.result; exec sleep 3600
YAML
eventually 30 eyJ secret token
secret token >"$work/robot.token"
start old-administrator "${gateways[@]/%//kube-root-ca.crt}" --ca "$work/pki/ca.crt" --client "$work/pki/admin"
start old-token "${gateways[@]/%//kube-root-ca.crt}" --ca "$work/a/pki/ca.crt" --token "$work/robot.token"
start writer "${gateways[@]}" --ca "$work/a/pki/ca.crt" --token "$work/ann.token" --post '{"metadata":{"generateName":"load-"}}'
start service http://10.77.0.{1,4}:30080/index.html
for client in old-administrator old-token writer service pod; do passes $client; done
eventually 30 Running k get pod client
containers >"$work/before"
step "three members and a node under load"

expect "the old CA is still accepted" on b kubus rotate ca
step "the CA is replaced"
expect "the old one is still accepted" on c kubus status
for host in b c n; do cmp "$work"/{a,$host}/pki/ca.crt; done
for host in a b c n; do expect OK openssl verify -CAfile <(openssl x509 -in "$work/a/pki/ca.crt") "$work/$host/pki/node.crt"; done
equal 200 code_of "$work/pki/ca.crt" https://10.77.0.4:10250/metrics "${old_admin[@]}"
equal "$(<"$work/a/pki/ca.crt")" secret ca.crt
expect "Pods and Secrets have new tokens" on c kubus rotate service-account-key
step "the key of service accounts is replaced"
equal 2 jq '.keys | length' <(k get --raw /openid/v1/jwks)

refuse "default/robot" on a kubus rotate drop-old service-account-key
stop old-token
expect "is dropped" on a kubus rotate drop-old service-account-key --yes --now
step "the old key is dropped"
for gateway in "${gateways[@]}"; do
  equal 401 code_of "$work/a/pki/ca.crt" "$gateway" -H "Authorization: Bearer $(<"$work/robot.token")"
done
equal 200 code_of "$work/a/pki/ca.crt" "${gateways[0]}" -H "Authorization: Bearer $(secret token)"

listed=$(on a kubus rotate drop-old ca 2>&1) && exit 1
for dependent in "  ann" "  default/client" "administrator's kubeconfig" "add --yes"; do expect "$dependent" say "$listed"; done
stop old-administrator
(as_user get configmaps --watch --request-timeout 0 >"$work/watch" 2>&1 || true; say ended >"$work/watch.end") &
(as_user exec client --request-timeout 0 -- sh -c 'echo started; sleep 600' >"$work/exec" 2>&1 || true; say ended >"$work/exec.end") &
eventually 30 kube-root-ca.crt cat "$work/watch"
eventually 30 started cat "$work/exec"
expect "is dropped" on c kubus rotate drop-old ca --yes
step "the old CA is dropped"
for stream in watch exec; do eventually 30 ended cat "$work/$stream.end"; done
for url in "${gateways[@]}" https://10.77.0.{1,4}:10250/metrics; do
  equal 200 code_of "$work/a/pki/ca.crt" "$url" "${new_admin[@]}"
  equal 000 code_of "$work/a/pki/ca.crt" "$url" "${old_admin[@]}"
  equal 000 code_of "$work/pki/ca.crt" "$url" "${new_admin[@]}"
done
for host in a b c n; do equal 1 grep -c BEGIN "$work/$host/pki/ca.crt"; done
lacks "still accepted" on b kubus status

for client in writer service pod; do stop $client; done
restarted=$(containers | comm -13 - "$work/before" | wc -l)
say "Pods: $(wc -l <"$work/before") running, $restarted restarted"
((restarted == 0))

step "keys that were replaced by hand are refused"
mv "$work/c/pki/ca.key" "$work/c/pki/ca.crt" "$work/c"
refuse "kubus rotate ca" on c kubus up --restart
mv "$work/c/ca.key" "$work/c/ca.crt" "$work/c/pki"
say "ok"
