#!/usr/bin/env bash
# Requests through the Ingresses of two machines: their figures and access log, who may read these, and a release that passes its probe
# and fails its users. Needs root.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"

a() { on a kubus "$@"; }
as() { on user kubus "${@:2}" --kubeconfig "$work/$1.yaml"; }
# ask MACHINE-NUMBER PATH [HOST]
ask() { on user curl -s -m 5 -o /dev/null -w '%{http_code}' -H "Host: ${3:-shop.example}" "http://10.77.0.$1$2"; }
paths() { a logs ingress/shop "$@" | cut -d ' ' -f 4 | xargs; }

make_lan a b user
# By default a node drops its access logs while up to 17 % of its disk is free, and other tests fill that disk too.
keep_logs=(--kubelet-arg image-gc-high-threshold=100)
a up --address 10.77.0.1 --schedulable "${keep_logs[@]}" >/dev/null
read -ra join < <(a token create)
on b "${join[@]}" "${keep_logs[@]}" >/dev/null
a image import "$bin/../images/web.tar" >/dev/null
a apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: other}}'
a user create ann --role edit -n default --kubeconfig "$work/ann.yaml" >/dev/null
a user create eve --role edit -n other --kubeconfig "$work/eve.yaml" >/dev/null
a user create vic --role view --kubeconfig "$work/vic.yaml" >/dev/null
a apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: program}
data:
  cart: |
    #!/bin/sh
    [ "$VERSION" = 41 ] && exec printf 'HTTP/1.0 200 OK\r\n\r\n'
    echo "KeyError: 'PAYMENT_URL'" >&2
    printf 'HTTP/1.0 500 Broken\r\n\r\n'
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: cart}, spec: {selector: {matchLabels: {app: cart}}, minReadySeconds: 300,
  template: {metadata: {labels: {app: cart}}, spec: {terminationGracePeriodSeconds: 1,
    volumes: [{name: program, configMap: {name: program, defaultMode: 493}}],
    containers: [{name: c, image: "kubus.local/web:1", command: [/bin/sh, -c, "exec httpd -f -p 8080 -h /www"], env: [{name: VERSION, value: "41"}],
      readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}, volumeMounts: [{name: program, mountPath: /www/cgi-bin}]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: cart}, spec: {selector: {app: cart}, ports: [{port: 80, targetPort: 8080}]}}
YAML
eventually 60 1/1 a get pods
a apply -f - >/dev/null <<'YAML'
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}, spec: {rules: [{host: shop.example,
  http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: front},
  spec: {gatewayClassName: kubus, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: blog},
  spec: {parentRefs: [{name: front}], hostnames: [blog.example], rules: [{backendRefs: [{name: cart, port: 80}]}]}}
YAML
for machine in 1 2; do eventually 30 200 ask $machine /cgi-bin/cart blog.example; done

say "the access log has the requests of both machines in their order, without queries"
for i in 1 2 3 4; do
  equal 404 ask $((i % 2 + 1)) "/$i?token=hunter2"
  eventually 30 "/$i" paths # haproxy may take the time of a line after the client has its answer
done
equal 404 ask 2 /nowhere nobody.example
equal "/1 /2 /3 /4" paths
equal "/3 /4" paths --tail 2
equal /2 paths --tail 1 --at "$(a logs ingress/shop | awk '$4 == "/2" { print $1 }')"
expect "GET /cgi-bin/cart 200" a logs httproute/blog
on user kubus logs -f --tail 1 ingress/shop --kubeconfig "$work/ann.yaml" >"$work/followed" &
end_user() { processes_of user | xargs -r kill; }
trap 'end_lab end_user' EXIT
eventually 30 "GET /4 404" cat "$work/followed"
on user curl -s --rate 20/s -H "Host: shop.example" "http://10.77.0.2/cgi-bin/cart?[1-9999]" >/dev/null &
eventually 30 "10.77.0.3 GET /cgi-bin/cart 200" cat "$work/followed"
lacks "GET /3" cat "$work/followed"

say "each reads only what their role permits"
expect "shop.example/   cart-" as ann top ingresses --pods
refuse "pods/log" as eve logs ingress/shop -n default
expect "GET /nowhere 404" a logs --unmatched
refuse "nodes/proxy" as vic logs --unmatched
metrics() { on user kubectl --kubeconfig "$work/$1.yaml" --cache-dir "$work/cache" get --raw '/metrics?component=ingress&node=b'; }
expect 'rule="shop.example/",status="4xx"} 2' metrics vic
lacks shop.example metrics eve
expect "not checked   requests that don't pass" as ann why cart

say "a purge removes the lines"
a purge ingress/shop --all-past --yes >/dev/null
lacks "GET /4" a logs ingress/shop
expect "GET /cgi-bin/cart 200" a logs httproute/blog

say "a route that can't be served has a Problem"
a delete gateway front >/dev/null
a apply -f - >/dev/null <<'YAML'
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: twin}, spec: {rules: [{host: shop.example,
  http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: cart, port: {number: 80}}}}]}}]}}
YAML
for problem in httproute.blog ingress.twin; do eventually 60 NotServed a get problem $problem; done
expect "deleted gateway" a why httproute/blog
eventually 30 "the Ingress default/shop has the host" a why ingress/twin
a delete ingress/twin httproute/blog >/dev/null

say "a release that answers 500 opens a Problem, and its way back ends it"
on user python3 "$here/../http_sink.py" 8080 "$work/messages" --address 10.77.0.3 2>/dev/null &
a subscribe problems --webhook http://10.77.0.3:8080/ >/dev/null
as ann patch deployment cart -p '{"spec":{"template":{"spec":{"containers":[{"name":"c","env":[{"name":"VERSION","value":"42"}]}]}}}}' >/dev/null
eventually 90 RequestsFailing a get problem ingress.shop
as ann why http://shop.example/cgi-bin/cart >"$work/answer"
for text in "fail with 500" "only the new Pod of deployment/cart; the old Pod answers well" "KeyError: 'PAYMENT_URL'" "cause         ann changed deployment/cart"; do
  expect "$text" cat "$work/answer"
done
eventually 60 "ann changed deployment/cart" cat "$work/messages"
as ann undo "$(grep -oP 'kubus undo \K\d+' "$work/answer")" --yes >/dev/null
a patch deployment cart -p '{"spec":{"minReadySeconds":0}}' >/dev/null
eventually_gone 90 a get problem ingress.shop
eventually 10 "No problem" a why ingress/shop
