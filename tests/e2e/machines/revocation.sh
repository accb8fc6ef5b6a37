#!/usr/bin/env bash
# A revocation holds on each member, also on one that was off, and on the ports of nodes. Each member gets a new kubeconfig.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
# status_of CERTIFICATE URL: prints the HTTP status. The key lies beside the certificate.
status_of() { on user curl -s -o /dev/null -w '%{http_code}' --cacert "$work/pki/ca.crt" --cert "$1.crt" --key "$1.key" "$2"; }
namespaces() { on "$1" kubectl --kubeconfig "$2" --cache-dir "$work/cache" get namespaces; }

make_plane
start_plane
for host in b c; do cp -r "$work/$host/pki" "$work/pki-$host"; done
metrics=https://10.77.0.4:$(on a kubus get node n -o json | jq .status.daemonEndpoints.kubeletEndpoint.Port)/metrics
eventually 30 200 status_of "$work/pki/admin" "$metrics"

step "one member's certificate, from afar and by itself"
expect "no longer works" on user kubus --kubeconfig "$work/kubeconfig" revoke "$work/kubeconfig"
for number in 1 2 3; do equal 401 status_of "$work/pki/admin" "https://10.77.0.$number:6443/api/v1/namespaces"; done
equal 401 status_of "$work/pki/admin" "$metrics"
equal 200 status_of "$work/pki-b/admin" "$metrics"
eventually 30 kube-system namespaces a "$work/a/kubeconfig"

step "a node's certificate"
eventually 30 200 status_of "$work/n/pki/node" https://10.77.0.1:10270/v2
refuse "kubus node remove n" on a kubus revoke --user system:node:n
on a kubus revoke --fingerprint "$(openssl x509 -in "$work/n/pki/node.crt" -noout -fingerprint -sha256)" >/dev/null
eventually 30 401 status_of "$work/n/pki/node" https://10.77.0.1:10270/v2

step "those of all members, while one is off"
on c kubus down >/dev/null
eventually 30 kube-system on b kubus get namespaces
expect "has a new certificate" on b kubus revoke --user kubus-admin
on c kubus up >/dev/null
for host in b c; do equal 401 status_of "$work/pki-$host/admin" https://10.77.0.3:6443/api/v1/namespaces; done
for host in a b c; do eventually 30 kube-system namespaces $host "$work/$host/kubeconfig"; done
step "done"
