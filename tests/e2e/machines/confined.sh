#!/usr/bin/env bash
# The rule `network` of a confined namespace, on two machines with dual stack: what its Pods, auth-urls and Subscriptions reach, also
# from a Pod's first packet on, and after a start without the control plane. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lab
make_network lan
for host in a b router; do make_host "$host"; done
connect a eth0 lan 10.77.0.1/24
connect b eth0 lan 10.77.0.2/24
connect router eth0 lan 10.77.0.254/24
link_local=169.254.7.7
on router ip address add $link_local/32 dev eth0
for host in a b; do on "$host" ip route add default via 10.77.0.254; done
mkdir "$work/www"
echo outside >"$work/www/index.html"
on router python3 -u -m http.server --directory "$work/www" 9000 >/dev/null 2>>"$work/heard" &
end_router() { processes_of router | xargs -r kill; }
trap 'end_lab end_router' EXIT

on a kubus up --address 10.77.0.1 --pod-cidr 10.244.0.0/16,fd44::/56 --service-cidr 10.96.0.0/16,fd96::/112 >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
export KUBUS_STATE=$work/a
kubus() { on a "$bin/kubus" "$@"; }
for host in a b; do on "$host" kubus image import "$bin/../images/web.tar" >/dev/null; done

# app NAMESPACE NAME NODE [COMMAND] [PORT FIELDS]: a Pod that answers with its name, and its Service.
app() {
  cat <<YAML
---
{apiVersion: v1, kind: Pod, metadata: {name: $2, namespace: $1, labels: {app: $2}}, spec: {nodeName: $3, terminationGracePeriodSeconds: 0,
  containers: [{name: c, image: "kubus.local/web:1", ports: [{containerPort: 8080, ${5:-}}],
    command: [sh, -c, "echo $2 >/www/index.html; httpd -p 8080 -h /www; ${4:-exec sleep 1000}"]}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: $2, namespace: $1}, spec: {selector: {app: $2}, ports: [{port: 80, targetPort: 8080}]}}
YAML
}
# site NAMESPACE NAME SERVICE [AUTH-URL]: an Ingress for NAME.test.
site() {
  cat <<YAML
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: $2, namespace: $1, annotations: {${4:+"nginx.ingress.kubernetes.io/auth-url: '$4'"}}},
  spec: {rules: [{host: $2.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $3, port: {number: 80}}}}]}}]}}
YAML
}
apply() { kubus apply -f - >/dev/null; }
# get NAMESPACE/POD URL [OPTION…]
get() { kubus exec -n "${1%/*}" "${1#*/}" -- busybox timeout 5 busybox wget -qO- "${@:3}" "$2"; }
address() { kubus get pod -n "${1%/*}" "${1#*/}" -o json | jq -r ".status.podIPs[${2:-0}].ip"; }
visit() { on router curl -s -m 5 --noproxy '*' -o /dev/null -w '%{http_code}' -H "Host: $1.test" http://10.77.0.1/; }
heard() { grep -o 'GET /report-[a-z]*' "$work/heard" | cut -d - -f 2 | sort -u | xargs; }

apply <<YAML
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: bob, labels: {kubus.io/confined: "true"}}}
$(app shop front a "" "hostPort: 8088" && app shop db b && app bob near a && app bob far b && site shop shop front && site bob blog far)
---
{apiVersion: v1, kind: Service, metadata: {name: published, namespace: shop},
  spec: {type: NodePort, selector: {app: db}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}}
YAML
for pod in shop/front shop/db bob/near bob/far; do eventually 60 Running kubus get pod -n "${pod%/*}" "${pod#*/}"; done
db=$(address shop/db)

say "other namespaces reach everything, also the confined one"
eventually 30 db get shop/front http://db/
eventually 30 front get shop/db http://front/
eventually 30 far get shop/front http://far.bob/
eventually 30 db get shop/front "http://[$(address shop/db 1)]:8080/"
expect outside get shop/front "http://$link_local:9000/"
eventually 30 200 visit blog

say "it reaches itself, the outside, the API and what is published"
eventually 30 far get bob/near http://far/
eventually 30 far get bob/near "http://[$(address bob/far 1)]:8080/"
eventually 30 near get bob/near http://near.bob/
expect outside get bob/near http://10.77.0.254:9000/
kubus exec -n bob far -- sh -c 'nc -w 3 kubernetes.default 443 </dev/null'
eventually 30 front get bob/near http://10.77.0.1/ --header 'Host: shop.test'
for url in 10.77.0.1:30080 10.77.0.2:30080; do eventually 30 db get bob/near "http://$url/"; done
eventually 30 front get bob/near http://10.77.0.1:8088/

say "other Pods, Services and link-local addresses refuse it"
for target in db.shop front.shop "$db:8080" "[$(address shop/db 1)]:8080" "$link_local:9000"; do
  refuse "Connection refused" get bob/near "http://$target/"
done

say "a new Pod is confined before its first packet"
app bob watcher b "while :; do busybox wget -qO- http://$db:8080/ && result=reached || result=refused;
  busybox wget -qO- http://10.77.0.254:9000/report-\$result; sleep 0.5; done" | apply
eventually 30 refused heard
equal refused heard

say "auth-urls and Subscriptions"
subscription() {
  echo "{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: $1, namespace: bob},
    spec: {kinds: [configmaps], since: -1h, target: {type: Webhook, url: '$2'}}}" | apply
}
status() { kubus get subscription -n bob "$1" -o json | jq -c .status; }
lift="kubus confine bob --except network"
refuse "$lift" apply < <(site bob named near http://db.shop.svc.cluster.local/)
refuse "$lift" subscription named http://db.shop.svc/
{ site bob short near http://db.shop/ && site bob direct near "http://$db:8080/" && site bob own near http://far.bob.svc/; } | apply
subscription direct "http://$db:8080/"
subscription own http://far.bob.svc/
eventually 30 200 visit own
for name in short direct; do eventually 30 500 visit $name; done
eventually 30 "$lift" kubus get events -n bob -o json
eventually 30 "$lift" status direct
# The server of the Pods accepts no POST.
eventually 30 "501" status own

say "the owner opens a Pod and a Service"
apply <<YAML
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: bob, namespace: shop}, spec: {podSelector: {matchLabels: {app: front}},
  ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: bob}}, podSelector: {matchLabels: {app: far}}}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: bob, namespace: shop}, spec: {to: [{group: "", kind: Service, name: db}],
  from: [{group: networking.k8s.io, kind: Ingress, namespace: bob}, {group: kubus.io, kind: Subscription, namespace: bob}]}}
YAML
eventually 30 front get bob/far http://front.shop/
refuse "Connection refused" get bob/near http://front.shop/
eventually 30 200 visit short
subscription named http://db.shop.svc/
eventually 30 "501" status named
kubus delete networkpolicy -n shop bob >/dev/null
eventually_gone 30 get bob/far http://front.shop/

say "the rule holds after a start without the control plane"
kubus down --force >/dev/null
KUBUS_STATE=$work/b
on b "$bin/kubus" down --force >/dev/null
lacks policy on b nft list tables
equal refused heard
: >"$work/heard"
on b "$bin/kubus" up --wait 0 >/dev/null
eventually 60 db on b curl -s -m 2 --noproxy '*' "http://$db:8080/"
: >"$work/heard"
eventually 60 refused heard
equal refused heard
say passed
