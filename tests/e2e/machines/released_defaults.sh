#!/usr/bin/env bash
# A cluster of 0.4.0 is upgraded, its control plane first. It behaves as before until it adopts the new defaults, and then confines a namespace.
# usage: KUBUS_BIN=… released_defaults.sh DIR     where tests/release/released/build has built 5827a5c6
old=$(realpath "${1:?"usage: $0 DIR"}")/build
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
admin() { on a kubus "$@"; }
upgrade() {
  install_on "$1"
  on "$1" kubus up --restart >/dev/null
}
# app NAMESPACE NAME [PORT FIELDS]: a Pod on b that answers with its name, and its Service.
app() {
  admin apply -n "$1" -f - >/dev/null <<YAML
{apiVersion: v1, kind: Pod, metadata: {name: $2, labels: {app: $2}}, spec: {nodeName: b, terminationGracePeriodSeconds: 0, containers: [{name: c,
  image: "kubus.local/web:1", ports: [{containerPort: 8080, ${3:-}}], command: [sh, -c, "echo $2 >/www/index.html; exec httpd -f -p 8080 -h /www"]}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: $2}, spec: {selector: {app: $2}, ports: [{port: 80, targetPort: 8080}]}}
YAML
  eventually 60 Running admin get pod -n "$1" "$2"
}
# get NAMESPACE POD HOST
get() { admin exec -n "$1" "$2" -- busybox timeout 5 busybox wget -qO- "http://$3/"; }
containers() { admin get pods -A -l 'app in (db, blog)' -o json | jq -c '[.items[].status.containerStatuses[].containerID]'; }
site() {
  admin apply -n "$1" -f - 2>&1 <<<"{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: $2}, spec: {rules: [{host: shop.test,
    http: {paths: [{path: /$2, pathType: Prefix, backend: {service: {name: db, port: {number: 80}}}}]}}]}}"
}
person() { admin user create "$1" --role edit -n "$1" --create-namespace --kubeconfig "$work/$1.yaml" >/dev/null; }

say "a cluster of 0.4.0"
make_lan a b
for host in a b; do bin=$old/bin install_on $host; done
admin up --address 10.77.0.1 >/dev/null
read -ra join < <(admin token create)
on b "${join[@]}" >/dev/null
on b kubus image import "$old/images/web.tar" >/dev/null
person shop
person bob
app shop db
app bob blog
site shop first >/dev/null
before=$(containers)

say "an old node under the new store starts Pods, and enforces policies"
upgrade a
app shop private
admin apply -n shop -f - >/dev/null <<<'{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: private},
  spec: {podSelector: {matchLabels: {app: private}}, ingress: [{from: [{podSelector: {}}]}]}}'
eventually 30 private get shop db private
eventually_gone 30 get bob blog private.shop

say "the upgrade changes no rule"
upgrade b
person eve
equal "" admin get namespace eve -o 'jsonpath={.metadata.labels.kubus\.io/confined}'
app bob low "hostPort: 81"
eventually 30 db get bob blog db.shop
expect created site bob second
admin delete -n bob ingress second >/dev/null
equal "detect-databases exclusive-ports exclusive-hosts confine-namespaces unready-pods-early memory-limit-by-size keep-log-hours" eval 'admin defaults | awk "/ 0.5.0 /{ print \$1 }" | xargs'

say "the cluster adopts the defaults, and confines a namespace"
eventually 30 "" admin defaults --adopt
eventually 60 "has all defaults" admin defaults
refuse "belongs to the namespace shop" site bob second
expect "pod/low breaks the rule low-ports" admin confine bob --yes
eventually_gone 60 get bob blog db.shop
expect blog get shop db blog.bob
equal "$before" containers
say passed
