#!/usr/bin/env bash
# A Gateway with HTTP and HTTPS in front of two Services: real requests for each feature of routes. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --node e2e-node --address 127.0.0.1 --api-port 0 --bus-port 0 --ingress on --ingress-http-port 0 --ingress-https-port 0 >"$work/up.txt"
kubus image import "$bin/../images/web.tar" >/dev/null
setting() { sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" "$KUBUS_STATE/config.json"; }
http=$(setting ingressHTTPPort) https=$(setting ingressHTTPSPort)
other=18080
# ask URL [OPTION OF curl…]: the answer with its headers, on the node's address.
ask() { curl -si --max-time 5 --cacert "$work/crt" --connect-to "::127.0.0.1:" "$@"; }

say "Services whose Pods answer with their name and the request"
service() {
  cat <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: echo
          image: kubus.local/web:1
          imagePullPolicy: Never
          command: [nc, -ll, -p, "8080", -e, /bin/sh, /config/answer]
          env: [{name: NAME, value: $1}]
          readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
          volumeMounts: [{name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: echo}}]
---
apiVersion: v1
kind: Service
metadata: {name: $1}
spec: {selector: {app: $1}, ports: [{port: 80, targetPort: 8080}]}
---
YAML
}
{
  service one
  service two
  cat <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: echo}
data:
  answer: |
    text="from $NAME"
    while read -r line; do
      line=${line%$'\r'}
      [ -n "$line" ] || break
      case $line in "GET /slow"*) sleep 3 ;; esac
      text="$text; $line"
    done
    printf 'HTTP/1.1 200 OK\r\nConnection: close\r\nX-Own: own\r\nContent-Length: %s\r\n\r\n%s' ${#text} "$text"
YAML
} | kubus apply -f - >/dev/null
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=shop -addext "subjectAltName=DNS:shop.example" \
  -keyout "$work/key" -out "$work/crt" 2>/dev/null
printf 'apiVersion: v1\nkind: Secret\ntype: kubernetes.io/tls\nmetadata: {name: cert}\ndata: {tls.crt: %s, tls.key: %s}\n' \
  "$(base64 -w0 "$work/crt")" "$(base64 -w0 "$work/key")" | kubus apply -f - >/dev/null
for name in one two; do expect "successfully rolled out" kubus rollout status "deployment/$name" --timeout 60; done

say "the Gateway gets its address and listeners"
eventually 20 True kubus get gatewayclass kubus
kubus apply -f - >/dev/null <<YAML
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: outside}
spec:
  gatewayClassName: kubus
  listeners:
    - {name: http, protocol: HTTP, port: $http}
    - {name: https, protocol: HTTPS, port: $https, hostname: shop.example, tls: {certificateRefs: [{name: cert}]}}
    - {name: other, protocol: HTTP, port: $other, allowedRoutes: {namespaces: {from: All}}}
    - {name: taken, protocol: HTTP, port: $(setting apiPort)}
YAML
kubus wait gateway/outside --for condition=Programmed --timeout 30 >/dev/null
expect 127.0.0.1 kubus get gateway outside
expect "another program uses port" kubus get gateway outside -o yaml

say "routes match by path, method, headers and parameters"
route() {
  printf 'apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: %s}\nspec:\n  parentRefs: [{name: outside}]\n' "$1"
  cat
}
route shop <<'YAML' | kubus apply -f - >/dev/null
  hostnames: [shop.example]
  rules:
    - backendRefs: [{name: one, port: 80}]
    - matches:
        - path: {type: Exact, value: /exact}
        - path: {type: RegularExpression, value: "/[0-9]+"}
        - method: DELETE
        - headers: [{name: Version, value: two}]
        - queryParams: [{name: version, value: two}]
      backendRefs: [{name: two, port: 80}]
YAML
kubus wait httproute/shop --for jsonpath='{.status.parents[0].conditions[0].status}'=True --timeout 30 >/dev/null
url=http://shop.example:$http
eventually 20 "from one" ask "$url/"
expect "from two" ask "$url/exact"
expect "from one" ask "$url/exact/no"
expect "from two" ask "$url/123"
expect "from two" ask "$url/" -X DELETE
expect "from two" ask "$url/" -H "Version: two"
expect "from one" ask "$url/" -H "Version: twofold"
expect "from two" ask "$url/?version=two"
expect "from one" ask "https://shop.example:$https/"
expect "from one" ask "http://shop.example:$other/"
expect " 404 " ask "http://none.example:$http/"

say "filters, weights and timeouts"
route filters <<'YAML' | kubus apply -f - >/dev/null
  hostnames: ["*.filters.example"]
  rules:
    - matches: [{path: {value: /headers}}]
      filters:
        - type: RequestHeaderModifier
          requestHeaderModifier: {set: [{name: X-Set, value: new}], remove: [X-Gone]}
        - type: ResponseHeaderModifier
          responseHeaderModifier: {add: [{name: X-More, value: more}], remove: [X-Own]}
      backendRefs: [{name: one, port: 80}]
    - matches: [{path: {value: /old}}]
      filters:
        - type: URLRewrite
          urlRewrite: {hostname: inside.example, path: {type: ReplacePrefixMatch, replacePrefixMatch: /new}}
      backendRefs: [{name: one, port: 80}]
    - matches: [{path: {value: /away}}]
      filters:
        - type: RequestRedirect
          requestRedirect: {scheme: https, hostname: shop.example, statusCode: 301}
    - matches: [{path: {value: /cors}}]
      filters: [{type: CORS, cors: {allowOrigins: ["https://*.pages.example"], allowMethods: [PUT]}}]
      backendRefs: [{name: one, port: 80}]
    - matches: [{path: {value: /slow}}]
      timeouts: {request: 1s}
      backendRefs: [{name: one, port: 80}]
    - matches: [{path: {value: /both}}]
      backendRefs: [{name: one, port: 80, weight: 1}, {name: two, port: 80, weight: 1}]
    - matches: [{path: {value: /broken}}]
      backendRefs: [{name: nothing, port: 80}]
YAML
url=http://a.filters.example:$http
eventually 20 "x-more: more" ask "$url/headers"
answer=$(ask "$url/headers" -H "X-Set: old" -H "X-Gone: gone")
expect "x-set: new" echo "$answer"
! grep -qi -e x-gone -e x-own <<<"$answer" || { say "FAILED: headers are left: $answer"; exit 1; }
expect "GET /new/x?y HTTP/1.1" ask "$url/old/x?y"
expect "host: inside.example" ask "$url/old/x?y"
expect "location: https://shop.example/away/x" ask "$url/away/x"
expect "allow-origin: https://a.pages.example" ask "$url/cors" -H "Origin: https://a.pages.example"
expect "allow-methods: PUT" ask "$url/cors" -X OPTIONS -H "Origin: https://a.pages.example" -H "Access-Control-Request-Method: PUT"
expect " 504 " ask "$url/slow"
expect " 500 " ask "$url/broken"
eventually 20 "from one" ask "$url/both"
eventually 20 "from two" ask "$url/both"
eventually 20 "there is no Service default/nothing" kubus get httproute filters -o yaml

say "a ReferenceGrant opens a Service to another namespace"
printf 'apiVersion: v1\nkind: Namespace\nmetadata: {name: far}\n' | kubus apply -f - >/dev/null
kubus apply -n far -f - >/dev/null <<'YAML'
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: far}
spec:
  parentRefs: [{name: outside, namespace: default, sectionName: other}]
  hostnames: [far.example]
  rules: [{backendRefs: [{name: two, namespace: default, port: 80}]}]
YAML
eventually 20 " 500 " ask "http://far.example:$other/"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: far}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: far}]
  to: [{group: "", kind: Service}]
YAML
eventually 20 "from two" ask "http://far.example:$other/"

say "a GRPCRoute reaches its backend by HTTP/2, and both sides verify certificates"
# The backend is another haproxy, at the node's address in the Pods' network.
inside=$(ip route get "$(kubus get pods -l app=one -o jsonpath='{.items[0].status.podIP}')" | sed -n 's/.* src \([^ ]*\).*/\1/p')
cat "$work/crt" "$work/key" >"$work/both"
cat >"$work/backend.cfg" <<TEXT
frontend backend
  mode http
  timeout client 5s
  bind $inside:8443 ssl crt $work/both ca-file $work/crt verify required alpn h2,http/1.1
  http-request return status 200 content-type text/plain lf-string "%HV for %[ssl_fc_sni] from %[ssl_c_s_dn]"
TEXT
timeout 280 "$(helper_path haproxy)" -n 20 -f "$work/backend.cfg" &>"$work/backend.txt" &
backend=$!
kubus patch gateway outside --type merge -p '{"spec": {"tls": {"backend": {"clientCertificateRef": {"name": "cert"}}}}}' >/dev/null
kubus apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: Service, metadata: {name: cart}, spec: {ports: [{port: 443}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: cart, labels: {kubernetes.io/service-name: cart}}
addressType: IPv4
ports: [{port: 8443}]
endpoints: [{addresses: [$inside]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: {name: cart}
spec:
  targetRefs: [{group: "", kind: Service, name: cart}]
  validation: {hostname: shop.example, caCertificateRefs: [{group: "", kind: Secret, name: backends}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: shop}
spec:
  parentRefs: [{name: outside}]
  hostnames: [shop.example]
  rules: [{matches: [{method: {service: shop.Cart}}], backendRefs: [{name: cart, port: 443}]}]
YAML
call() { ask "http://shop.example:$http/shop.Cart/Add" --http2-prior-knowledge -X POST -H "Content-Type: application/grpc"; }
eventually 20 NoValidCACertificate kubus get backendtlspolicy cart -o yaml
eventually 20 " 500 " call
kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Secret, metadata: {name: backends}, data: {ca.crt: $(base64 -w0 "$work/crt")}}"
eventually 20 "HTTP/2.0 for shop.example from /CN=shop" call
expect "from one" ask "http://shop.example:$http/shop.Cart/Add"
eventually 20 "reason: ResolvedRefs" kubus get grpcroute shop -o yaml
kubus delete grpcroute shop >/dev/null
kill "$backend"

say "a route that haproxy refuses is closed alone, also after a restart, until it is repaired"
# guarded HEADER: a route for /admin that another route's / would serve too.
guarded() {
  route guarded <<YAML | kubus apply -f - >/dev/null
  hostnames: [shop.example]
  rules:
    - matches: [{path: {value: /admin}, headers: [{name: $1, value: a}]}]
      filters: [{type: RequestHeaderModifier, requestHeaderModifier: {remove: [X-User]}}]
      backendRefs: [{name: two, port: 80}]
YAML
}
url=http://shop.example:$http
guarded "$(printf 'x%.0s' {1..40000})"
eventually 30 " 500 " ask "$url/admin"
eventually 20 "haproxy refuses it" eval 'kubus why httproute/guarded || true'
kill "$(<"$KUBUS_STATE/ingress/haproxy.pid")"
kill_component ingress
route later <<<'  hostnames: [later.example]
  rules: [{backendRefs: [{name: two, port: 80}]}]' | kubus apply -f - >/dev/null
eventually 30 "from two" ask "http://later.example:$http/"
expect "from one" ask "$url/"
expect " 500 " ask "$url/admin"
guarded X-Key
eventually 30 "from two" ask "$url/admin" -H "X-Key: a"

say "a Gateway that demands client certificates refuses all requests until it has a CA"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gateways.gateway.networking.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}}
spec:
  group: gateway.networking.k8s.io
  scope: Namespaced
  names: {kind: Gateway, plural: gateways}
  versions:
    - {name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
YAML
demand='{"default": {"validation": {"caCertificateRefs": [{"group": "", "kind": "ConfigMap", "name": "ca"}]}}}'
set_frontend() { kubus patch gateway outside --type merge -p "{\"spec\": {\"tls\": {\"frontend\": $1}}}"; }
eventually 20 patched set_frontend "$demand"
eventually 20 " 500 " ask "https://shop.example:$https/"
expect "from one" ask "http://shop.example:$http/"
eventually 20 "demands client certificates" eval 'kubus why gateway/outside || true'
eventually 20 NotServed kubus get problem gateway.outside
rests
expect NotServed kubus get problem gateway.outside
{
  printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ca}\ndata:\n  ca.crt: |\n'
  sed 's/^/    /' "$work/crt"
} | kubus apply -f - >/dev/null
eventually 20 "from one" ask "https://shop.example:$https/" --cert "$work/both"
expect " 400 " ask "https://shop.example:$https/"
set_frontend "{\"perPort\": [{\"port\": $https, \"tls\": {}}]}" >/dev/null
eventually 20 "from one" ask "https://shop.example:$https/"

say "haproxy ends with the last Gateway"
kubus delete gateway outside >/dev/null
refused() { ask "http://far.example:$other/" || echo "ended with $?"; }
eventually 20 "ended with 7" refused
# The test has killed the agent once; no other component may have crashed.
equal "ingress ended (signal 9)" grep -o ".*(signal [0-9]*)" "$KUBUS_STATE/logs/supervisor.log"
say passed
