#!/usr/bin/env bash
# `kubus export --manifests` writes what people created, without what belongs to this cluster.
source "$(dirname "$0")/lib.sh"

files() { (cd "$1" && find . -type f -printf '%P\n' | LC_ALL=C sort); }

kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
expect "wrote 0 manifests" kubus export --manifests "$work/new"

kubus apply -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: shop}, stringData: {password: x}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: bare, namespace: shop}, spec: {containers: [{name: c, image: web}]}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: "..:a b"}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: web}]}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: waiting, namespace: shop}
spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: c, image: web}]}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: done, namespace: shop}
spec: {completions: 0, template: {spec: {restartPolicy: Never, containers: [{name: c, image: web}]}}}
YAML
kubus wait -n shop job/done --for condition=Complete >/dev/null
kubus wait -n shop deployment/web --for condition=Available >/dev/null
kubus wait -n shop pod/bare --for condition=Ready >/dev/null

expect "needs storageclasses/local" kubus export --manifests "$work/all"
equal "2-namespaces/namespaces/shop.yaml
3-cluster/clusterroles.rbac.authorization.k8s.io/%2E.%3Aa%20b.yaml
4-configuration/shop/persistentvolumeclaims/data.yaml
4-configuration/shop/services/web.yaml
5-workloads/shop/deployments.apps/web.yaml
5-workloads/shop/jobs.batch/waiting.yaml
5-workloads/shop/pods/bare.yaml" files "$work/all"
for field in status: uid resourceVersion managedFields clusterIP nodeName kube-api-access finalizers; do
  lacks "$field" grep -rh "" "$work/all"
done

mkdir "$work/shop"
expect "finished: jobs (1)" kubus export --manifests "$work/shop" -n shop --with-secrets
equal 600 stat -c %a "$work/shop/4-configuration/shop/secrets/db.yaml"
lacks 3-cluster files "$work/shop"

refuse "isn't an empty directory" kubus export --manifests "$work/all"
refuse "not found" kubus export --manifests "$work/none" -n nowhere
refuse "can't be combined with --redact" kubus export --manifests "$work/none" --redact
refuse "no file" kubus export --manifests "$work/none" "$work/file"
refuse "needs --manifests" kubus export "$work/none" -A
refuse "No such file" ls "$work/none"

kubus user create ann --role view -n shop --kubeconfig "$work/ann" >/dev/null
refuse "secrets" kubus export --manifests "$work/viewed" -n shop --with-secrets --kubeconfig "$work/ann"
expect deployments.apps/web.yaml files "$work/viewed"

# The namespace of a context doesn't get in the way of an export of the history.
sed '/^- context:/{n;h;s/[a-z].*/namespace: shop/;G}' "$KUBUS_STATE/kubeconfig" >"$work/context"
expect "of the namespace shop" kubus export --manifests "$work/of-context" --kubeconfig "$work/context"
expect "of all namespaces" kubus export --manifests "$work/of-all" -A --kubeconfig "$work/context"
expect records kubus export "$work/history" --kubeconfig "$work/context"
