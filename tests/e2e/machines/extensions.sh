#!/usr/bin/env bash
# Aggregated APIs, adapters of metrics and webhooks in a Pod, from a control plane that has no node and no route to Pods.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
k() { on a kubectl --kubeconfig "$work/a/kubeconfig" --cache-dir "$work/cache" "$@"; }
admin=(--cacert "$work/a/pki/ca.crt" --cert "$work/a/pki/admin.crt" --key "$work/a/pki/admin.key")
api() { on a curl -sS "${admin[@]}" "${@:2}" "https://127.0.0.1:6443$1"; }
tops=/apis/toys.example.com/v1/namespaces/default/tops
# register VERSION GROUP
register() {
  k apply -f - >/dev/null <<YAML
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: $1.$2}
spec: {group: $2, version: $1, groupPriorityMinimum: 100, versionPriority: 10, caBundle: $ca, service: {namespace: default, name: toys}}
YAML
}

make_lan a b
on a kubus up --no-node --address 10.77.0.1 >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
on b kubus image import "$bin/../images/web.tar" >/dev/null
cp "$here/../extension_server.py" "$work"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=toys -addext subjectAltName=DNS:toys.default.svc \
  -keyout "$work/server.key" -out "$work/server.crt" 2>/dev/null
cat "$work"/server.{crt,key} >"$work/server.pem"
ca=$(base64 -w 0 "$work/server.crt")
k get configmap -n kube-system extension-apiserver-authentication -o 'jsonpath={.data.requestheader-client-ca-file}' >"$work/front-proxy-ca.crt"

say "an APIService says why it isn't available"
eventually 10 Local k get apiservice v1.apps
register v1 toys.example.com
eventually 10 "False (ServiceNotFound)" k get apiservice v1.toys.example.com
expect '"code":503' api $tops
refuse "this API is built in" register v1 apps
k apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: toys, labels: {app: toys}}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    command: [busybox, chroot, /host, /usr/bin/python3, $work/extension_server.py, $work]
    volumeMounts: [{name: host, mountPath: /host}]
  volumes: [{name: host, hostPath: {path: /}}]
---
{apiVersion: v1, kind: Service, metadata: {name: toys}, spec: {selector: {app: toys}, ports: [{port: 443, targetPort: 8443}]}}
YAML
k wait --for condition=Available --timeout 90s apiservice v1.toys.example.com >/dev/null
refuse unreachable on a ip route get "$(k get pod toys -o 'jsonpath={.status.podIP}')"

say "requests are authorized, and passed on with their user over one connection"
expect toys.example.com/v1 k api-resources --api-group toys.example.com
expect apis/toys.example.com/v1 api /openapi/v3
expect '["kubus-admin", "system:masters", "system:authenticated"]' api $tops -H 'X-Remote-User: eve'
equal "$(api $tops)" api $tops
refuse 'User "ann" cannot list resource "tops"' k get --as ann tops
k create role reader --verb list --resource tops >/dev/null
k create rolebinding reader --role reader --user ann >/dev/null
expect '["ann", "system:authenticated"]' k get --as ann --raw $tops
expect '"code":403' api "$tops?watch=1" -H 'Impersonate-User: ann'

say "watches and upgrades pass"
nsenter --net="$lab/a.net" curl -sSN "${admin[@]}" "https://127.0.0.1:6443$tops?watch=1" >"$work/watch" &
eventually 30 ADDED cat "$work/watch"
lacks "the watch has ended" k logs toys
kill $!
eventually 10 "the watch has ended" k logs toys
upgrade() {
  { printf 'GET %s HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\nspin\n' $tops/a/echo; } |
    on a timeout 20 openssl s_client -quiet -connect 127.0.0.1:6443 -cert "$work/a/pki/admin.crt" -key "$work/a/pki/admin.key" 2>&1 || true
}
expect SPIN upgrade

say "another server replaces the built-in metrics while it is registered"
register v1beta1 metrics.k8s.io
eventually 10 '"users"' api /apis/metrics.k8s.io/v1beta1/nodes
k delete apiservice v1beta1.metrics.k8s.io >/dev/null
eventually 10 NodeMetricsList api /apis/metrics.k8s.io/v1beta1/nodes

say "an autoscaler scales a custom object by an external metric"
register v1beta1 external.metrics.k8s.io
k apply -f - >/dev/null <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: pools.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Pool, plural: pools}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    subresources: {scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}
YAML
k wait --for condition=Available apiservice v1beta1.external.metrics.k8s.io >/dev/null
eventually 10 Local k get apiservice v1.example.com
k apply -f - >/dev/null <<'YAML'
---
{apiVersion: example.com/v1, kind: Pool, metadata: {name: pool}, spec: {size: 1}, status: {size: 1}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: pool}
spec:
  scaleTargetRef: {apiVersion: example.com/v1, kind: Pool, name: pool}
  maxReplicas: 10
  metrics: [{type: External, external: {metric: {name: waiting}, target: {type: AverageValue, averageValue: "10"}}}]
YAML
eventually 30 "size 3" k get pool pool -o 'jsonpath=size {.spec.size}'
k delete hpa/pool crd/pools.example.com >/dev/null
eventually_gone 10 k get apiservice v1.example.com

say "a webhook takes the same way"
k apply -f - >/dev/null <<YAML
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: toys}
webhooks:
- name: toys.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {caBundle: $ca, service: {namespace: default, name: toys}}
  rules: [{operations: [CREATE, CONNECT], apiGroups: [""], apiVersions: [v1], resources: [configmaps, pods/proxy]}]
YAML
try_map() { k create configmap refused --dry-run=server 2>&1 || true; }
eventually 20 "refused by the Pod" try_map
