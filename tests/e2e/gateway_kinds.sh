#!/usr/bin/env bash
# GRPCRoutes and BackendTLSPolicies in Problems, `why`, `plan` and the garbage collector. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --node e2e-node --address 127.0.0.1 --api-port 0 --bus-port 0 --ingress on --ingress-http-port 0 --ingress-https-port 0 >"$work/up.txt"
http=$(sed -n 's/.*"ingressHTTPPort":\([0-9]*\).*/\1/p' "$KUBUS_STATE/config.json")
# route NAME SERVICE [FURTHER METADATA]
route() {
  echo "{apiVersion: gateway.networking.k8s.io/v1, kind: GRPCRoute, metadata: {name: $1, ${3:-}}, spec: {
    parentRefs: [{name: edge}], hostnames: [api.example], rules: [{matches: [{method: {service: shop.$1}}], backendRefs: [{name: $2, port: 80}]}]}}"
}
kubus apply -f - >/dev/null <<YAML
--- {apiVersion: v1, kind: Service, metadata: {name: plain}, spec: {ports: [{port: 80}]}}
--- {apiVersion: v1, kind: Service, metadata: {name: secure}, spec: {ports: [{port: 80}]}}
--- {apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge},
  spec: {gatewayClassName: kubus, listeners: [{name: http, port: $http, protocol: HTTP}]}}
--- {apiVersion: gateway.networking.k8s.io/v1, kind: BackendTLSPolicy, metadata: {name: secure}, spec: {
  targetRefs: [{group: "", kind: Service, name: secure}],
  validation: {hostname: secure.example, caCertificateRefs: [{group: "", kind: Secret, name: ca}]}}}
--- {apiVersion: gateway.networking.k8s.io/v1, kind: ReferenceGrant, metadata: {name: open},
  spec: {from: [{group: gateway.networking.k8s.io, kind: GRPCRoute, namespace: far}], to: [{group: "", kind: Service}]}}
--- $(route cart plain)
--- $(route pay secure)
YAML
# Both verbs fail if they find a problem.
why() { kubus why "$@" || true; }
plan() { route "$@" | kubus plan -f - && echo "no objection" || echo "objection"; }

say "a policy without its authority is a Problem, and so is its route"
eventually 30 backendtlspolicy.secure kubus get problems
eventually 30 grpcroute.pay kubus get problems
expect "no Secret default/ca" why backendtlspolicy/secure
expect "can't serve it" why grpcroute/pay
expect grpcroute/pay why http://api.example/shop.pay/Charge
expect grpcroute/cart why http://api.example/shop.cart/Add

say "a plan knows policies, although it can't read their Secrets"
expect "not be served" plan cart secure
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -keyout "$work/key" -out "$work/crt" 2>/dev/null
echo "{apiVersion: v1, kind: Secret, metadata: {name: ca}, data: {ca.crt: $(base64 -w0 "$work/crt")}}" | kubus apply -f - >/dev/null
expect "no objection" plan cart secure
eventually 20 "True True" kubus get backendtlspolicy secure -o 'jsonpath={.status.ancestors[0].conditions[*].status}'

say "a route is deleted with its owner"
uid=$(kubus get grpcroute cart -o 'jsonpath={.metadata.uid}')
route part plain "ownerReferences: [{apiVersion: gateway.networking.k8s.io/v1, kind: GRPCRoute, name: cart, uid: $uid}]" | kubus apply -f - >/dev/null
kubus delete grpcroute cart >/dev/null
eventually 20 "<pay>" kubus get grpcroutes -o 'jsonpath=<{.items[*].metadata.name}>'
say passed
