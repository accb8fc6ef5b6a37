# shellcheck shell=bash disable=SC2154
# Manifests and requests for the tests of ACME. Source it after pebble.sh.

# site NAME [HOST] [ANNOTATIONS]: prints an Ingress that requests a certificate. Its Service has no Pods, so the answer is 503.
site() {
  local host=${2:-$1.example.test}
  cat <<YAML
{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {ports: [{port: 80}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: $1, annotations: {kubus.io/acme: "true", ${3:-}}}
spec:
  tls: [{hosts: [$host], secretName: $1-tls}]
  rules: [{host: $host, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $1, port: {number: 80}}}}]}}]
---
YAML
}
# gateway_site NAME: the same as a Gateway without a listener for HTTP.
gateway_site() {
  cat <<YAML
{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {ports: [{port: 80}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: $1, annotations: {kubus.io/acme: "true"}}
spec:
  gatewayClassName: kubus
  listeners: [{name: https, protocol: HTTPS, port: 443, hostname: $1.example.test, tls: {certificateRefs: [{name: $1-tls}]}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: $1}
spec: {parentRefs: [{name: $1}], rules: [{backendRefs: [{name: $1, port: 80}]}]}
---
YAML
}
# status_of URL: verifies the certificate.
status_of() { curl -sS --noproxy '*' --max-time 3 --cacert "$pebble_root" -o /dev/null -w '%{http_code}' "$@"; }
# as USER ARGUMENT…: kubus over HTTPS, with $work/USER.yaml.
as() { KUBUS_STATE=$work/none kubus "${@:2}" --kubeconfig "$work/$1.yaml"; }
# why_of COMMAND…: its output as one line, whatever its exit code is.
why_of() { { "$@" 2>&1 || true; } | tr -s ' \n' ' '; }
step() { say "[$SECONDS s] $*"; }
