#!/usr/bin/env bash
# The Ingress of a rented server: IPv6, a load balancer with the PROXY protocol, a default certificate, and ACME behind a CDN.
[[ $EUID == 0 && -e /proc/net/if_inet6 ]] || exit 77
source "$(dirname "$0")/lib.sh"
source "$(dirname "$0")/acme/pebble.sh"
source "$(dirname "$0")/acme/sites.sh"

node=192.0.2.10 balancer=192.0.2.20 cdn=192.0.2.30 friend=192.0.2.50 stranger=192.0.2.51
node6=2001:db8::10 balancer6=2001:db8::20 friend6=2001:db8::50 stranger6=2001:db8::51
# The proxies and the visitors share another machine.
ip netns add internet
ip link add uplink master outside up type veth peer name eth0 netns internet
ip address add $node6/64 dev outside nodad
for link in lo eth0; do ip -n internet link set $link up; done
for address in $cdn $balancer $friend $stranger; do ip -n internet address add "$address/24" dev eth0; done
for address in $balancer6 $friend6 $stranger6; do ip -n internet address add "$address/64" dev eth0 nodad; done

# make_pair NAME: writes a certificate for *.example.test, and its key.
make_pair() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -addext "subjectAltName=DNS:*.example.test" \
    -keyout "$work/$1.crt.key" -out "$work/$1.crt" 2>/dev/null
}
make_pair cdn
cat >"$work/proxies.cfg" <<CFG
global
  maxconn 100
defaults
  timeout connect 5s
  timeout client 30s
  timeout server 30s
listen version1
  bind $balancer:80,$balancer6:80
  server node $node:80 source $balancer send-proxy
listen version2
  bind $balancer:443,$balancer6:443
  server node $node6:443 source $balancer6:0 send-proxy-v2
listen cdn
  mode http
  bind $cdn:80
  bind $cdn:443 ssl crt $work/cdn.crt strict-sni
  http-request redirect prefix https://cdn.example.test if { hdr(host) -m beg moved. }
  http-request redirect prefix https://loop.example.test if { hdr(host) -m beg loop. }
  http-request redirect prefix https://%[hdr(host),field(1,:)] code 301 unless { ssl_fc }
  server node $node:443 source $cdn ssl verify none sni ssl_fc_sni
CFG
ip netns exec internet haproxy -db -f "$work/proxies.cfg" &

# visit FROM TO SCHEME SITE [OPTION OF curl…]: prints the client that the Pod sees, and the status.
visit() {
  ip netns exec internet curl -sSk --noproxy '*' --max-time 3 --interface "$1" --connect-to "::$2:" -w ' %{http_code}' "${@:5}" \
    "$3://$4.example.test/cgi-bin/client"
}
# ingress NAME [ANNOTATIONS]
ingress() {
  expect created kubus apply -f - <<YAML
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: $1, annotations: {${2:-}}}, spec: {rules: [{host: $1.example.test,
  http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
YAML
}

for name in cdn moved loop; do point $name.example.test $cdn; done
point six.example.test $node6
point open.example.test $node
start_pebble $node
start_node --ingress on --ingress-proxy-protocol $balancer/32,$balancer6/128 --ingress-default-certificate kube-system/wildcard "${acme_options[@]}"
equal true kubus get clustersettings cluster -o 'jsonpath={.spec.ingressExtendedAnnotations}'
kubus image import "$bin/../images/web.tar" >/dev/null
expect created kubus apply -f - <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: scripts}
data:
  client: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\n%s' "$HTTP_X_REAL_IP"
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: scripts, configMap: {name: scripts, defaultMode: 493}}]
  containers:
    - name: web
      image: kubus.local/web:1
      command: [/bin/sh, -c, exec httpd -f -p 8080 -h /www]
      volumeMounts: [{name: scripts, mountPath: /www/cgi-bin}]
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}
YAML
ingress open
ingress denying "nginx.ingress.kubernetes.io/denylist-source-range: '$stranger6/128'"
ingress four "nginx.ingress.kubernetes.io/allowlist-source-range: 0.0.0.0/0"
ingress private "nginx.ingress.kubernetes.io/allowlist-source-range: '$friend/32,$friend6/128'"
expect created kubus apply -f - < <(for name in cdn six moved loop; do site $name; done)
eventually 30 "$friend 200" visit $friend $node http private

# sees_visitors IPV4 IPV6: at these addresses, the Pod and the source ranges get the visitor's own address.
sees_visitors() {
  local scheme
  for scheme in http https; do
    equal "$friend 200" visit $friend "$1" $scheme private
    equal "$friend6 200" visit $friend6 "[$2]" $scheme private
    equal "$friend6 200" visit $friend6 "[$2]" $scheme denying
    expect " 403" visit $stranger "$1" $scheme private -H "X-Forwarded-For: $friend"
    for name in private denying four; do expect " 403" visit $stranger6 "[$2]" $scheme $name; done
  done
}
step "direct visitors of both families reach a Pod that has only IPv4"
sees_visitors $node $node6

step "a load balancer names the visitor, and nobody else can"
sees_visitors $balancer $balancer6
expect " 400" visit $stranger $node http open --haproxy-protocol
expect " 400" visit $stranger6 "[$node6]" http open --haproxy-protocol
refuse "curl: (35)" visit $stranger $node https open --haproxy-protocol
refuse " 000" visit $balancer $node http open

step "certificates behind a CDN that redirects, and for a name with only IPv6"
eventually 40 503 status_of https://cdn.example.test/ --connect-to ::$node:
eventually 40 503 status_of https://six.example.test/
failure_of() { kubus get ingress "$1" -o 'jsonpath={.metadata.annotations.kubus\.io/acme-failure}'; }
eventually 20 "port 80 (status 302); the check follows only one redirect" failure_of moved
eventually 20 "port 443 (status 302); the check follows only one redirect" failure_of loop
equal 2 pebble_orders

step "the default certificate arrives, is renewed and is removed"
subject() { openssl s_client -connect $node:443 "$@" </dev/null 2>/dev/null | grep '^subject='; }
# store_default NAME: stores a new certificate, and waits until visitors get it.
store_default() {
  make_pair "$1"
  expect wildcard kubus apply -n kube-system -f - <<<"{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: wildcard},
    data: {tls.crt: $(base64 -w0 "$work/$1.crt"), tls.key: $(base64 -w0 "$work/$1.crt.key")}}"
  eventually 20 200 status_of https://open.example.test/cgi-bin/client --cacert "$work/$1.crt"
}
name_default() { kubus patch clustersettings cluster --type merge -p "{\"spec\": {\"ingressDefaultCertificate\": $1}}"; }
self_signed=$(subject -servername open.example.test)
store_default first
store_default renewed
eventually 20 renewed subject -noservername
equal 503 status_of https://six.example.test/
expect deleted kubus delete secret wildcard -n kube-system
eventually 20 "$self_signed" subject -servername open.example.test
store_default again
refuse NAMESPACE/NAME name_default '"wildcard"'
expect patched name_default null
eventually 20 "$self_signed" subject -servername open.example.test

step "a node of an earlier release opens IPv6 only by the option"
kubus down >/dev/null
earlier=$(jq -c 'del(.ingressIPv6)' "$KUBUS_STATE/config.json")
say "$earlier" >"$KUBUS_STATE/config.json"
kubus up >/dev/null
eventually 30 "$friend 200" visit $friend $balancer http open
refuse "curl: (7)" visit $friend6 "[$node6]" http open
kubus up --restart --ingress-ipv6 on --ingress-proxy-protocol off >/dev/null
eventually 30 "$friend6 200" visit $friend6 "[$node6]" http open
eventually 20 " 400" visit $friend $balancer http open
step passed
