#!/usr/bin/env bash
# `kubus import` moves applications through the Kubernetes API of another cluster, and starts a database only on its files, once they are free.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

old() { kubus "$@" --state "$work/old"; }
trap 'rc=$?; old down --force >/dev/null 2>&1 || true; set +e; (exit $rc); cleanup' EXIT
value() { kubus get -n shop "$1" -o "jsonpath={$2}"; }
config=$work/old/kubeconfig files=$work/files

old up --name "old$$" --hollow 1 --api-port 0 --bus-port 0 >/dev/null
start_node
kubus image import "$bin/../images/web.tar" >/dev/null

container='{name: c, image: "kubus.local/web:1", command: [sleep, "3600"]'
status='{type: object, default: {}, properties: {phase: {type: string, default: New}}}'
cat >"$work/database.yaml" <<YAML
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [$container, volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]
YAML
old apply -f - >/dev/null <<YAML
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: files}
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadWriteOnce]
  local: {path: $files}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [hollow-0]}]}]}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: backups.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Backup, plural: backups}
  versions: [{name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, properties: {status: $status}}}}]
---
{apiVersion: batch/v1, kind: Job, metadata: {name: done, namespace: shop}, spec: {activeDeadlineSeconds: 1, template: {spec: {restartPolicy: Never, containers: [$container}]}}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: yearly, namespace: shop}
spec: {schedule: "0 0 29 2 *", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [$container}]}}}}}
YAML
old apply -f "$work/database.yaml" --field-manager helm >/dev/null
old wait -n shop job/done --for condition=Failed >/dev/null
eventually 20 Running old get -n shop pod/db-0
eventually 20 1 old get -n shop statefulset/db -o 'jsonpath={.status.availableReplicas}'

# A user without rights, whose token comes from a plugin.
old user create ann --role view --kubeconfig "$work/ann" >/dev/null
credential=$(sed -n 's/.*token: *"\?\([^"]*\).*/{"status": {"token": "\1"}}/p' "$work/ann")
sed -i "s|token:.*|exec: {command: printenv, args: [ANSWER], env: [{name: ANSWER, value: '$credential'}]}|" "$work/ann"
export ANSWER=overridden
refuse "you may not list" kubus import --kubeconfig "$work/ann" --yes
refuse "is this cluster" kubus import --kubeconfig "$KUBUS_STATE/kubeconfig" --yes
refuse "use --kubeconfig" kubus import -f "$config"
expect "Nothing was changed" kubus import --kubeconfig "$config"
refuse "not found" kubus get namespace shop

expect "pinned to nodes" old export --manifests "$work/exported"
equal "" find "$work/exported" -name 'kubus%3Auser*'

before=$(old get -n shop statefulsets,cronjobs,pvc,pv -o json)
expect "need the node absent" kubus import --kubeconfig "$config" --skip cronjobs --node hollow-0=absent --yes
eventually 20 Bound value pvc/data-db-0 .status.phase
host=$(value nodes '.items[0].metadata.name')
refuse "kubus delete -n shop pvc/data-db-0 pv/files" kubus import --kubeconfig "$config" --node "hollow-0=$host" --yes
kubus delete -n shop pvc/data-db-0 pv/files >/dev/null
expect "imported 2 objects" kubus import --kubeconfig "$config" --skip cronjobs --node "hollow-0=$host" --yes
expect "imported 1 object" kubus import --kubeconfig "$config" --yes
equal "$before" old get -n shop statefulsets,cronjobs,pvc,pv -o json
equal 0 value statefulset/db .spec.replicas
equal true value cronjob/yearly .spec.suspend
expect Failed value job/done .status.conditions
eventually 20 Bound value pvc/data-db-0 .status.phase

# An operator can't start it either.
kubus scale -n shop statefulset/db --replicas 1 >/dev/null
eventually 20 "waits for \`kubus import --finish\`" kubus get events -n shop
refuse "not found" kubus get -n shop pod/db-0
kubus apply -f - --field-manager helm --force-conflicts >/dev/null < <(sed 's/replicas: 1/replicas: 0/' "$work/database.yaml")

refuse "still runs statefulsets.apps/shop/db" kubus import --finish --stopped
# Only a failure to connect shows that it is stopped.
sed 's/"token": "/&x/' "$work/ann" >"$work/revoked"
refuse "credentials are invalid" kubus import --finish --stopped --kubeconfig "$work/revoked"
sed 's/printenv/"false"/' "$work/ann" >"$work/failing"
refuse "failed with exit code 1" kubus import --finish --stopped --kubeconfig "$work/failing"
sed "s|server:.*|$(grep -o 'server:.*' "$config")|" "$KUBUS_STATE/kubeconfig" >"$work/untrusted"
refuse "TLS" kubus import --finish --stopped --kubeconfig "$work/untrusted"
equal true value cronjob/yearly .spec.suspend
old scale -n shop statefulset/db --replicas 0 >/dev/null
old patch -n shop cronjob/yearly -p '{"spec": {"suspend": true}}' >/dev/null
old wait -n shop pod/db-0 --for delete >/dev/null
refuse "$files doesn't exist" kubus import --finish
equal false value cronjob/yearly .spec.suspend
mkdir "$files"
refuse "$files is empty" kubus import --finish
echo "the rows" >"$files/rows"

# Like a container of a stopped k3s, it has the files in a root of its own.
old down --force >/dev/null
refuse "add --stopped" kubus import --finish
mkdir -p "$work/root/data"
unshare --mount --propagation private sh -c "mount --bind $files $work/root/data &&
  exec python3 -c 'import os, signal; os.chroot(\"$work/root\"); signal.pause()'" &
leftover=$!
eventually 20 "$work/root" readlink "/proc/$leftover/root"
refuse "still mounted in the container of process $leftover" kubus import --finish --stopped
refuse "Connection refused" kubus import --finish --stopped
kill "$leftover"
wait "$leftover" || true

kubus patch "node/$host" -p '{"spec": {"taints": [{"key": "role", "effect": "NoSchedule"}]}}' >/dev/null
refuse "kubectl taint node $host role:NoSchedule-" kubus import --finish --stopped
kubus patch "node/$host" -p '{"spec": {"taints": null}}' >/dev/null
expect "statefulsets.apps/shop/db started" kubus import --finish --stopped
eventually 30 Running kubus get -n shop pod/db-0
equal "the rows" kubus exec -n shop db-0 -- cat /data/rows
equal "" value pods '.items[?(@.metadata.labels.job-name)].metadata.name'
refuse "not found" kubus get validatingadmissionpolicy kubus-import
refuse "No such file" ls "$KUBUS_STATE/import.json"
# The fields still belong to their old manager alone.
sed 's/Seconds: 1/Seconds: 2/' "$work/database.yaml" | expect configured kubus apply -f - --field-manager helm

cat >"$work/dump.yaml" <<'YAML'
apiVersion: v1
kind: List
items:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  metadata: {name: absent}
  webhooks:
  - {name: a.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {service: {namespace: shop, name: absent}},
     rules: [{apiGroups: [example.com], apiVersions: [v1], operations: ["*"], resources: ["*"]}]}
- {apiVersion: v1, kind: Secret, metadata: {name: key, namespace: shop, ownerReferences: [{apiVersion: example.com/v1, kind: Backup, name: b, uid: b1}]}}
- {apiVersion: example.com/v1, kind: Backup, metadata: {name: b, namespace: shop, uid: b1}, status: {phase: Done}}
- {apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {clusterIP: 10.43.0.7, ports: [{port: 80}]}}
- {apiVersion: v1, kind: Service, metadata: {name: bad, namespace: shop}, spec: {ports: [{port: 99999}]}}
YAML
refuse "services/shop/bad" kubus import -f "$work/dump.yaml" --yes
expect "imported 0 objects" kubus import -f "$work/dump.yaml" --skip services/shop/bad --yes
equal Done value backup/b .status.phase
equal "$(value backup/b .metadata.uid)" value secret/key '.metadata.ownerReferences[0].uid'
equal 80 value service/web '.spec.ports[0].port'
