#!/usr/bin/env bash
# Three Pods behind an Ingress with TLS: no failed request during rolling updates, while hosts come and go, and while components are
# killed, beside a neighbour's bad and random objects. ODD_SEEDS chooses other random objects. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

here=$(cd "$(dirname "$0")" && pwd)
kubus up --node e2e-node --address 127.0.0.1 --api-port 0 --bus-port 0 --ingress on --ingress-http-port 0 --ingress-https-port 0 \
  --load-balancer-range 192.0.2.200-192.0.2.201 >"$work/up.txt"
kubus image import "$bin/../images/web.tar" >/dev/null
setting() { sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" "$KUBUS_STATE/config.json"; }
http=$(setting ingressHTTPPort) https=$(setting ingressHTTPSPort)
# An old Pod must answer until a killed agent is back, which takes several seconds on a busy machine.
shop=$work/shop.yaml
sed 's/terminationGracePeriodSeconds: 5/terminationGracePeriodSeconds: 20/' "$here/../../compose/examples/shop.yaml" >"$shop"
# ask SCHEME HOST: verifies the certificate.
ask() {
  local port=$http
  [[ $1 == http ]] || port=$https
  curl -s --max-time 3 --cacert "$work/crt" --resolve "$2:$port:127.0.0.1" -w '%{http_code}' "$1://$2:$port/index.html"
}
ingress() {
  cat <<YAML
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: $1}
spec:
  tls: [{hosts: [$1.example], secretName: cert}]
  rules: [{host: $1.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $2, port: {number: 80}}}}]}}]
YAML
}

say "haproxy starts with the first Ingress"
[[ ! -e $KUBUS_STATE/ingress/haproxy.cfg ]] || { say "FAILED: it runs already"; exit 1; }
expect kubus.io/ingress kubus get ingressclass kubus
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=shop -addext "subjectAltName=DNS:shop.example" \
  -keyout "$work/key" -out "$work/crt" 2>/dev/null
printf 'apiVersion: v1\nkind: Secret\ntype: kubernetes.io/tls\nmetadata: {name: cert}\ndata: {tls.crt: %s, tls.key: %s}\n' \
  "$(base64 -w0 "$work/crt")" "$(base64 -w0 "$work/key")" | kubus apply -f - >/dev/null
kubus apply -f "$shop" >/dev/null
ingress shop shop | kubus apply -f - >/dev/null
expect "successfully rolled out" kubus rollout status deployment/shop --timeout 60
eventually 20 "hello from shop-" ask https shop.example
expect 308 ask http shop.example
eventually 20 127.0.0.1 kubus get ingress shop
[[ $(stat -c %a "$KUBUS_STATE"/ingress/*.pem | sort -u) == 600 ]] || { say "FAILED: others can read the keys"; exit 1; }

say "why names the change that has removed a host, and fails as for any host without a route"
ingress brief shop | kubus apply -f - >/dev/null
kubus patch ingress brief --type json -p '[{"op":"replace","path":"/spec/rules/0/host","value":"breif.example"}]' >/dev/null
refuse "It removed that host from the route" kubus why http://brief.example
kubus delete ingress brief >/dev/null

kubus create -n kube-system -f - >/dev/null <<<'{apiVersion: v1, kind: Service, metadata: {name: kubus-ingress},
  spec: {type: LoadBalancer, loadBalancerClass: example.com/other, ports: [{port: 81}]}}'
expect patched kubus patch -n kube-system service kubus-ingress --subresource status -p '{"status":{"loadBalancer":{"ingress":[{"ip":"203.0.113.10"}]}}}'

say "a neighbour's keys harm no other namespace"
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: odd}}'
kubus apply -n odd -f - >/dev/null <<<'{apiVersion: v1, kind: Service, metadata: {name: blog}, spec: {ports: [{port: 80}]}}'
# tls_secret NAME CERTIFICATE KEY: in the neighbour's namespace.
tls_secret() {
  printf '{apiVersion: v1, kind: Secret, metadata: {name: %s}, data: {tls.crt: %s, tls.key: %s}}' "$1" "$(base64 -w0 "$work/$2")" "$(base64 -w0 "$work/$3")" |
    kubus apply -n odd -f - >/dev/null
}
# neighbour NAME TLS_ENTRY: an Ingress for NAME.example.
neighbour() { ingress "$1" blog | sed "s/  tls: .*/  tls: [$2]/" | kubus apply -n odd -f - >/dev/null; }
# subject HOST [OPTION OF s_client…]: of the certificate that the host's visitors get.
subject() { openssl s_client -connect "127.0.0.1:$https" -servername "$@" </dev/null 2>/dev/null | sed -n 's/^subject=CN *= */for /p'; }
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=neighbour -addext "subjectAltName=DNS:own.example,DNS:shop.example,DNS:*.example" \
  -keyout "$work/rsa.key" -out "$work/rsa.crt" 2>/dev/null
tls_secret halves rsa.crt key
neighbour halves "{hosts: [halves.example], secretName: halves}"
tls_secret greedy rsa.crt rsa.key
neighbour own "{secretName: greedy}"
eventually 20 "for neighbour" subject own.example
expect "for neighbour" subject unknown.example
expect "for shop" subject shop.example
lacks neighbour eval 'subject shop.example -sigalgs rsa_pss_rsae_sha256 || true'

say "a host stays with its namespace until that shares it, or an administrator reassigns it"
copy() { ingress shop blog | sed -e /tls:/d -e 's|path: /,|path: /index.html,|' | kubus apply -n odd -f -; }
refuse "shop.example belongs to the namespace default" copy
kubus annotate ingress shop kubus.io/share-hosts-with=odd >/dev/null
copy >/dev/null
eventually 20 503 ask https shop.example
kubus annotate ingress shop kubus.io/share-hosts-with- >/dev/null
eventually 20 "hello from shop-" ask https shop.example
eventually 20 "belongs to the namespace default" eval 'kubus why -n odd ingress/shop || true'
kubus annotate clustersettings cluster hosts.kubus.io/odd=shop.example >/dev/null
eventually 20 503 ask http shop.example
kubus annotate clustersettings cluster hosts.kubus.io/odd- >/dev/null
eventually 20 "hello from shop-" ask https shop.example

say "without exclusive hosts, a conflict only opens a Problem"
kubus patch clustersettings cluster -p '{"spec":{"exclusiveHosts":false}}' >/dev/null
eventually 20 503 ask https shop.example
eventually 30 HostConflict kubus get problem -n odd ingress.shop -o 'jsonpath={.spec.reason}'
eventually 20 "belongs to the namespace default" eval 'kubus why -n odd ingress/shop || true'
eventually 30 exclusive-hosts kubus defaults
refuse "ingress.shop in the namespace odd would lose a host" kubus defaults --adopt exclusive-hosts
kubus delete -n odd ingress shop >/dev/null

say "random objects neither stop a site nor keep it from changing"
for seed in ${ODD_SEEDS:-1 2}; do
  "$here/odd_routes.py" "$bin/kubus" "$http" "$https" "$seed"
  ingress "new$seed" shop | sed /tls:/d | kubus apply -f - >/dev/null
  eventually 30 "hello from shop-" ask http "new$seed.example"
  expect "hello from shop-" ask https shop.example
done

say "no request fails during rolling updates, reloads and restarts"
coproc load { "$here/http_load.py" "https://127.0.0.1:$https/index.html" 2 shop.example >"$work/load"; }
# shellcheck disable=SC2154 # coproc sets load_PID
load_in=${load[1]} load_pid=$load_PID
for greeting in welcome bye; do
  sed "s/value: hello/value: $greeting/" "$shop" | kubus apply -f - >/dev/null
  ingress "$greeting" nothing | kubus apply -f - >/dev/null
  kill_component ingress
  expect "successfully rolled out" kubus rollout status deployment/shop --timeout 90
  eventually 20 "$greeting from shop-" ask https shop.example
done
kill_component store
kill_component nats-server
pod_count() { echo "$(kubus get pods -l app=shop -o name | wc -l) Pods."; }
eventually 90 "3 Pods." pod_count
exec {load_in}>&-
wait "$load_pid"
verdict=$(<"$work/load")
say "load: $verdict"
grep -q ", 0 failed$" <<<"$verdict" || { say "FAILED: of the requests, $verdict"; exit 1; }

say "without a vendor's cloud, the Service kubus-ingress means nothing"
lacks 203.0.113.10 kubus get ingress -o yaml

say "an Event names what is missing"
eventually 20 "there is no Service default/nothing" kubus describe ingress bye

say "only the neighbour has Problems"
eventually 20 "tls.key doesn't belong to tls.crt" eval 'kubus why -n odd ingress/halves || true'
lacks RefusedByProxy kubus get ingress -o yaml

say "down stops haproxy"
kubus down --force >/dev/null
refused() { ask https shop.example || echo "ended with $?"; }
expect "ended with 7" refused
say passed
