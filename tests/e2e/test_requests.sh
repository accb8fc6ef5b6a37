#!/usr/bin/env bash
# Test requests through a real haproxy to real Pods: baselines, rights and protections, and the verdicts of quiet sites. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

start_node --ingress on
kubus image import "$bin/../images/web.tar" >/dev/null
for ns in shop other; do kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $ns}}"; done
kubus user create ann --role edit -n shop --kubeconfig "$work/ann" >/dev/null
kubus user create bob --role view -n shop --kubeconfig "$work/bob" >/dev/null
ann() { kubus "$1" --kubeconfig "$work/ann" -n shop "${@:2}"; }
bob() { kubus "$1" --kubeconfig "$work/bob" -n shop "${@:2}"; }

# web STATUS: answers "/" with this status and some of the request's headers, and logs its host.
web() {
  cat <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: c
          image: kubus.local/web:1
          readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
          command:
            - /bin/sh
            - -c
            - |
              mkdir -p /site/cgi-bin /site/folder
              cat >/site/cgi-bin/index.cgi <<'END'
              #!/bin/sh
              echo "asked for \$HTTP_HOST" >&2
              [ "\$QUERY_STRING" != hang ] || sleep 9
              [ "\$QUERY_STRING" != tls ] || exec busybox printf 'Status: 301 X\r\nLocation: https://%s/?tls\r\n\r\n' "\$HTTP_HOST"
              printf 'Status: $1 X\r\n\r\n%s' "by \$HTTP_X_FORWARDED_PROTO from \$HTTP_X_FORWARDED_FOR\$HTTP_X_KUBUS_TEST."
              END
              chmod +x /site/cgi-bin/index.cgi
              exec httpd -f -p 8080 -h /site
YAML
}
# service NAME TARGET_PORT [ANNOTATIONS]
service() {
  echo "--- {apiVersion: v1, kind: Service, metadata: {name: $1, annotations: {${3:-}}}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: $2}]}}"
}
# site NAME SERVICE [ANNOTATIONS] [PATH] [MORE_SPEC]: an Ingress for NAME.example.
site() {
  echo "--- {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: $1, annotations: {${3:-}}}, spec: {${5:-}
    rules: [{host: $1.example, http: {paths: [{path: ${4:-/}, pathType: Prefix, backend: {service: {name: $2, port: {number: 80}}}}]}}]}}"
}
# order USER JSON: prints the replies to an order over HTTPS, or the error. With $times, the order is repeated.
order() {
  entry() { sed -n "s/^ *$1: //p" "$work/$2" | tr -d '"'; }
  curl -sS -m 20 --cacert "$KUBUS_STATE/pki/ca.crt" -H "Authorization: Bearer $(entry token "$1")" -H 'Content-Type: application/json' \
    -d "$2" "$(entry server "$1")/history/v1/test-requests#[1-${times:-1}]" |
    jq -r '.message // (.replies[] | "\(.result) \(.status) \(.hasText) \(.pod[:4])" | rtrimstr(" "))'
}
# connect SERVICE [COUNT]
connect() { order bob "$(jq -n "{namespace: \"shop\", targets: [range(${2:-1}) | {resource: \"services\", name: \"$1\", port: 80}]}")"; }
# get NAME [PATH] [TEXT]
get() {
  local page="\"path\": \"${2:-/}\", \"text\": \"${3:-}\""
  order "${user:-ann}" "{\"namespace\": \"shop\", \"paths\": [${paths-{$page\}}],
    \"targets\": [{\"resource\": \"${resource:-ingresses}\", \"name\": \"$1\", \"host\": \"$1.example\", $page}]}"
}
# baselines COMMAND…: of a guarded command that changes a ConfigMap.
baselines() {
  kubus delete guards --all -n shop >/dev/null
  "$@" --guard 1s -f - >/dev/null <<<"{apiVersion: v1, kind: ConfigMap, metadata: {name: unused}, data: {a: x$(date +%s%N)}}"
  kubus get guards -n shop -o json | jq -r '[.items[0].spec.testRequests.baselines[]? | "\(.target.name)\(.target.path // "") \(.succeeded // 0)/\(.sent)"] | join(", ")'
}
visit() { curl -s -m 3 -H "Host: $1.example" "http://192.0.2.10${2:-/}" "${@:3}"; }
unknown="Unknown 0 true"

say "Services get connections, also while there is no route"
for ns in shop other; do { web 200; service web 8080; } | kubus apply -n $ns -f - >/dev/null; done
for ns in shop other; do kubus rollout status deployment/web -n $ns --timeout 60 >/dev/null; done
foreign=$(kubus get pods -n other -o 'jsonpath={.items[0].status.podIP}')
kubus apply -n shop -f - >/dev/null <<YAML
$(service closed 8081; service shy 8080 'kubus.io/test-requests: "off"'; service mixed 8080)
--- {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: by-hand, labels: {kubernetes.io/service-name: mixed}},
  addressType: IPv4, ports: [{name: "", port: 8080}], endpoints: [{addresses: [$foreign], targetRef: {kind: Pod, name: web}}]}
YAML
eventually 10 "Answered 0 true web-" connect web
eventually 10 "Failed 0 true web-" connect closed
for name in shy mixed absent; do equal "$unknown" connect $name; done

say "A Guard gets baselines, from this machine and from elsewhere"
site web web | ann apply -f - >/dev/null
eventually 20 "Answered 200 true web-" get web / "by http from 192.0.0.8."
equal "web/ 10/10, closed 0/3, web 3/3" baselines kubus apply -n shop
equal "web/ 10/10, closed 0/3, web 3/3" baselines ann apply
expect "web/?a 10/10" baselines ann apply --test-path 'web.example/?a by http'
expect "doesn't succeed before the change" baselines ann apply --test-path '/ another text'
site web web "" /absent | ann apply -f - >/dev/null
eventually 20 "Answered 404 true web-" get web /absent
expect "name a working page with --test-path" baselines ann apply
site web web | ann apply -f - >/dev/null
eventually 20 "Answered 200 true web-" get web
equal "" baselines ann apply --test-requests off
refuse "must start with /" ann apply --guard 1s --test-path cart -f - < <(web 200)
kubus patch clustersettings cluster --type merge -p '{"spec": {"testRequests": false}}' >/dev/null
equal "" baselines ann apply
expect "web/ 10/10" baselines ann apply --test-requests on
kubus patch clustersettings cluster --type merge -p '{"spec": {"testRequests": true}}' >/dev/null

say "Those that meet a change of the routes get their answer"
service twin 8080 | ann apply -f - >/dev/null
eventually 10 Answered connect twin
times=200 get web >"$work/replies" &
asking=$!
while kill -0 $asking 2>/dev/null; do
  for name in twin web; do site web $name | ann apply -f - >/dev/null; done
done
wait $asking
equal "Answered 200 true web-" sort -u "$work/replies"
equal 200 grep -c . "$work/replies"
ann delete service twin >/dev/null

say "The access log marks them, and the figures count only the visitor"
lacks x-kubus-test visit web /visited -i -A kubus-test -H "X-Kubus-Test: none"
eventually 10 "192.0.2.10 GET /visited 404" kubus logs ingress/web -n shop
expect "kubus-test GET / 200" kubus logs ingress/web -n shop
eventually 10 "100%" kubus top ingress -n shop # the share of 4xx

say "Paths and texts need the right to forward ports"
user=bob paths="" equal "Answered 200 true web-" get web
user=bob expect pods/portforward get web / by
user=bob paths="" equal "$unknown" get web / by
expect "the right to list services" order ann '{"namespace": "other", "targets": [{"resource": "services", "name": "web", "port": 80}]}'
refuse pods/portforward bob check --for 1s --test-path /a -- true
kubus apply -n shop -f - >/dev/null <<YAML
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: guard}, rules: [{apiGroups: [kubus.io], resources: [guards], verbs: ["*"]}]}
--- {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: guard},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: guard}, subjects: [{kind: User, name: bob}]}
YAML
guard() { echo "{apiVersion: kubus.io/v1, kind: Guard, metadata: {name: own}, spec: {watchSeconds: 1, testRequests: {paths: [$1]}}}"; }
refuse pods/portforward bob apply -f - < <(guard "{path: /a}")
refuse "visible ASCII" ann apply -f - < <(guard '{path: "/a\r\nb"}')
expect created bob apply -f - < <(guard "")

say "They meet a visitor's protections, and stay in their namespace"
nginx=nginx.ingress.kubernetes.io
kubus patch clustersettings cluster -p '{"spec":{"exclusiveHosts":false}}' >/dev/null # so that two namespaces can have one host
kubus apply -n other -f - >/dev/null <<YAML
$(site taken web; site web web "" /cgi-bin)
--- {apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: shop},
  spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}], to: [{group: "", kind: Service}]}}
YAML
kubus apply -n shop -f - >/dev/null <<YAML
$(site taken web; site mixed mixed; site shy web 'kubus.io/test-requests: "off"'; site lost absent)
$(site local web "$nginx/whitelist-source-range: '127.0.0.0/8,192.0.2.0/24,10.0.0.0/8'"; site safe web "" / "tls: [{hosts: [safe.example]}],")
--- {apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: g}, spec: {gatewayClassName: kubus,
  listeners: [{name: a, protocol: HTTP, port: 8000}]}}
--- {apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: route}, spec: {parentRefs: [{name: g}], hostnames: [route.example], rules: [
  {backendRefs: [{name: web, port: 80}]},
  {matches: [{path: {value: /moved}}], filters: [{type: RequestRedirect, requestRedirect: {hostname: taken.example}}]},
  {matches: [{path: {value: /cgi-bin}}], backendRefs: [{name: web, namespace: other, port: 80}]}]}}
YAML
resource=httproutes eventually 20 "Answered 200 true web-" get route
resource=httproutes equal "Answered 302 true" get route /moved
resource=httproutes equal "$unknown" get route /cgi-bin/index.cgi
equal "$unknown" get web /cgi-bin/index.cgi
for name in taken mixed shy; do equal "$unknown" get $name; done
expect "by http" visit local
equal "Answered 403 true" get local
equal "Answered 503 true" get lost
equal "Answered 200 true web-" get safe / "by https"
equal "Answered 301 true web-" get web "/?tls"
equal "Answered 301 false web-" get safe "/?tls"
equal "Failed 0 true web-" get web "/?hang"
expect "asked for" kubus logs deployment/web -n shop
lacks "asked for" kubus logs deployment/web -n other
kubus delete -n shop ingress/{taken,mixed,shy,lost,local,safe} httproute/route gateway/g service/{mixed,shy} >/dev/null

say "A Compose service can opt out"
echo 'services: {a: {image: a, expose: [80], x-kubus-domain: a.example.com, labels: {kubus.io/test-requests: "off"}}}' >"$work/compose.yaml"
kubus compose -f "$work/compose.yaml" -p a config | kubus apply --dry-run=client -o json -f - >"$work/objects"
equal off jq -sr '[.. | objects | select(.kind == "Service" or .kind == "Ingress").metadata.annotations["kubus.io/test-requests"]] | unique[]' "$work/objects"

say "Without a visitor, harmful changes are stopped and a harmless one stays"
# is_bad COMMAND…
is_bad() {
  local code=0
  "$@" >"$work/out" 2>&1 || code=$?
  ((code == 3)) || { say "FAILED: $* ended with $code: $(<"$work/out")"; exit 1; }
}
serves_again() {
  ann rollout status deployment/web --timeout 60s >/dev/null
  eventually 20 "Answered 202" get web
}
expect "the changes stay" ann apply --guard 5s --test-path '/ by http' -f - < <(web 202)
web 500 >"$work/broken.yaml"
is_bad ann apply --guard 20s -f "$work/broken.yaml"
expect "Requests succeed after the revert" cat "$work/out"
serves_again
service inner 8080 | ann apply -f - >/dev/null
eventually 10 Answered connect inner
is_bad ann apply --guard 20s -f - < <(service inner 8008)
eventually 10 Answered connect inner
is_bad ann check --for 20s -- "$bin/kubus" apply --kubeconfig "$work/ann" -n shop -f "$work/broken.yaml"
eventually 10 "its test requests count too" ann why ingress/web
expect "cause  ann changed deployment/web" ann why ingress/web
expect "ingress/web: " ann why

say "A certificate for another host is stopped"
ann apply -f - >/dev/null < <(web 202)
serves_again
# certificate HOST: the Secret safe, with a new certificate.
certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext "subjectAltName=DNS:$1" \
    -keyout "$work/$1.key" -out "$work/$1.crt" 2>/dev/null
  echo "{apiVersion: v1, kind: Secret, metadata: {name: safe}, data: {tls.crt: $(base64 -w0 "$work/$1.crt"), tls.key: $(base64 -w0 "$work/$1.key")}}"
}
visit_safely() { curl -s -m 3 --cacert "$work/safe.example.crt" --resolve safe.example:443:192.0.2.10 https://safe.example/; }
{ certificate safe.example; site safe web "" / "tls: [{hosts: [safe.example], secretName: safe}],"; } | ann apply -f - >/dev/null
eventually 20 "by https" visit_safely
is_bad ann apply --guard 5s -f - < <(certificate other.example)
expect "ingress/safe no longer has a certificate that is valid" cat "$work/out"
eventually 20 "by https" visit_safely

say "A check waits for a Job only as long as it is told"
echo "{apiVersion: batch/v1, kind: Job, metadata: {name: long}, spec: {template: {spec: {restartPolicy: Never,
  terminationGracePeriodSeconds: 0, containers: [{name: c, image: 'kubus.local/web:1', command: [sleep, '900']}]}}}}" >"$work/job.yaml"
expect "hasn't finished within 2s, the limit of --job-wait" \
  ann check --for 1s --job-wait 2s -- "$bin/kubus" apply --kubeconfig "$work/ann" -n shop -f "$work/job.yaml"
refuse "--job-wait needs --guard" ann apply --job-wait 2s -f "$work/job.yaml"

say "Their rate is limited"
expect "up to 100 targets" connect closed 101
times=10 eventually 30 Unknown connect closed 100
