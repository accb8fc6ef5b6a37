#!/usr/bin/env bash
# What programs other than kubectl send and expect, and output that can't be written.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"
export KUBECONFIG=$KUBUS_STATE/kubeconfig
kubus up --no-node --api-port 0 --bus-port 0 >/dev/null

say "An object of the cluster may name a namespace"
roles=/apis/rbac.authorization.k8s.io/v1/clusterroles
role='{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRole","metadata":{"name":"reader","namespace":"shop"}}'
lacks '"namespace"' kubectl create --raw $roles -f - <<<"$role"
lacks '"namespace"' kubectl replace --raw $roles/reader -f - <<<"$role"

say "A deletion answers with the object for the kinds for which Kubernetes does"
kubectl create service clusterip web --tcp 80 >/dev/null
expect '"kind":"Service"' kubectl delete --raw /api/v1/namespaces/default/services/web
expect '"kind":"Status"' kubectl delete --raw $roles/reader

say "Output to a full disk fails"
to_full_disk() { "$@" >/dev/full; }
refuse "No space left" to_full_disk kubus get namespace default -o yaml
refuse "No space left" to_full_disk kubus get clusterroles -o yaml
