#!/usr/bin/env bash
# Seven incidents side by side on one node. For each, `kubus why` names the cause and who made it, and the undo that it offers heals.
# Prints the answers. Needs root.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

# as USER ARGUMENT…: kubectl in that person's name.
as() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" --as "$1" --as-group system:masters "${@:2}" >/dev/null; }
# app NAME REPLICAS SCRIPT [CONTAINER-FIELDS [POD-FIELDS]]: a namespace with a Deployment and a Service, all of that name.
app() {
  cat <<YAML
---
{apiVersion: v1, kind: Namespace, metadata: {name: $1}}
---
{apiVersion: v1, kind: Service, metadata: {name: $1, namespace: $1}, spec: {selector: {app: $1}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1, namespace: $1}
spec:
  replicas: $2
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec: {${5:-}terminationGracePeriodSeconds: 0, containers: [{${4:-}name: c, image: "kubus.local/web:1", imagePullPolicy: Never, command: [sh, -c, '$3']}]}
YAML
}
ask() { kubus why "$1" -n "$2" 2>&1 | tee "$work/$2"; }
# answer KIND/NAME NAMESPACE TEXT…: waits for an answer with the first text, which must have the others too.
answer() {
  eventually 60 "$3" ask "$1" "$2"
  cat "$work/$2"
  local text
  for text in "${@:4}"; do expect "$text" cat "$work/$2"; done
  python3 -c 'import sys; lines = open(sys.argv[1], encoding="utf-8").read().splitlines(); assert len(lines) <= 12 and max(map(len, lines)) <= 100' "$work/$2"
}
ready() { for name; do expect "successfully rolled out" kubus rollout status "deployment/$name" -n "$name" --timeout 90; done; }

start_node --node e2e-node --pod-cidr 10.231.0.0/16
kubus image import "$bin/../images/web.tar" >/dev/null
idle='exec sleep 9999'
{
  # shellcheck disable=SC2016  # for the container's shell
  app login 1 'exec httpd -f -p $LISTEN' 'envFrom: [{configMapRef: {name: options}}], readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}, '
  app search 1 "busybox dd if=/dev/zero of=/dev/null bs=40M count=1 && $idle" 'resources: {limits: {memory: 100Mi}}, '
  app site 1 "$idle" 'resources: {requests: {memory: 0.01Gi}}, '
  app mail 1 "$idle"
  app till 1 "$idle"
  app books 1 "test -e /data/ledger || date +%s >/data/ledger; $idle" 'volumeMounts: [{name: d, mountPath: /data}], ' 'volumes: [{name: d, persistentVolumeClaim: {claimName: data}}], '
  cat <<'YAML'
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: options, namespace: login}, data: {LISTEN: "80"}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: till, namespace: till}, spec: {defaultBackend: {service: {name: till, port: {number: 80}}}}}
---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: budget, namespace: mail}, spec: {hard: {pods: "8"}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: books}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: archive}}
YAML
} | kubus apply -f - >/dev/null
ready login search site mail till books
expect "No problem" kubus why deployment/login -n login
ledger() { kubus exec -n books "$(kubus get pods -n books -o name)" -- cat /data/ledger; }
eventually 10 1 ledger
first_ledger=$(ledger)

as ann patch configmap options -n login -p '{"data":{"LISTEN":"8O"}}'
as bob rollout restart deployment/login -n login
as ann set resources deployment/search -n search --limits memory=20Mi
as ann set image deployment/site -n site c=kubus.local/web:9
as carl label deployment/site -n site reviewed=yes
as ann patch resourcequota budget -n mail -p '{"spec":{"hard":{"pods":"2"}}}'
as bob scale deployment/mail -n mail --replicas 3
as ann apply -n archive -f - <<YAML
{apiVersion: v1, kind: List, items: [
  {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: tapes}, spec: {storageClassName: cold, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}},
  {apiVersion: v1, kind: Pod, metadata: {name: writer}, spec: {containers: [{name: c, image: "kubus.local/web:1"}], volumes: [{name: d, persistentVolumeClaim: {claimName: tapes}}]}}]}
YAML
as ann patch service till -n till -p '{"spec":{"selector":{"app":"checkout"}}}'
as ann delete namespace books --wait=false

answer deployment/login login "bad address '8O'" "likely cause  ann changed configmap/options" 'LISTEN "80" → "8O"' "bob's restart"
answer deployment/search search "out of memory" "ann changed deployment/search" '"100Mi" → "20Mi"'
answer deployment/site site "its image" "  cause         ann changed deployment/site" '"kubus.local/web:9"'
refuse "" grep Warning "$work/site"
answer deployment/mail mail "by a quota" "  cause         ann changed resourcequota/budget" "bob's scaling to 3" "Without this change, the Pods are admitted"
answer pod/writer archive "StorageClass" "ann created persistentvolumeclaim/tapes" '"cold"'
answer ingress/till till "matches no Pod" "  cause         ann changed service/till" '"till" → "checkout"'
answer deployment/books books "It is gone" "ann deleted namespace/books"
eventually_gone 60 kubus get namespace books

say "who may not change the quota is offered the undo of the scaling"
kubus user create eve --role edit -n mail --kubeconfig "$work/eve.yaml" >/dev/null
eve() { env -u KUBUS_STATE "$bin/kubus" "$@" --kubeconfig "$work/eve.yaml"; }
eventually 10 "It reverts bob's change" eve why
expect "patch resourcequotas in mail" eve why deployment/mail
refuse "cannot get" eve why deployment/login -n login

say "the list, doctor and rollout status have the same diagnosis"
doctor() { kubus doctor || true; }
eventually 30 "pod/writer" doctor
eventually 30 "deployment/login" doctor
doctor >"$work/doctor"
kubus why >"$work/all"
for cause in "changed "{configmap/options,deployment/search,deployment/site,resourcequota/budget,service/till} "created persistentvolumeclaim/tapes" "deleted namespace/books"; do
  expect "ann $cause" cat "$work/all"
  expect "ann $cause" cat "$work/doctor"
done
refuse "" grep -Fw 8O "$work/doctor"
refuse "ann changed deployment/site" kubus rollout status deployment/site -n site --timeout 1s
broken=$(kubus get configmap options -n login -o json | jq -r .metadata.resourceVersion)
expect "configmaps/login/options" kubus why "$broken"
equal ann jq -r '.[].answer.cause.author // empty' <(kubus why deployment/login -n login -o json)
kubus export "$work/broken.kubus" --with-output >/dev/null
expect "likely cause  ann changed configmap/options" kubus why deployment/login -n login --file "$work/broken.kubus"
kubus export "$work/plain.kubus" >/dev/null 2>&1
kubus why deployment/login -n login --file "$work/plain.kubus" >"$work/plain"
for text in "best guess    ann changed configmap/options" "Without the last output"; do expect "$text" cat "$work/plain"; done

say "the offered undo heals"
kubus why namespace/books >"$work/books"
for name in login search site mail archive till books; do
  expect "undone" kubus undo "$(sed -n 's/^  way back *kubus undo \([0-9]*\).*/\1/p' "$work/$name")" --yes
done
# Saves the wait for the end of the back-off.
expect "sooner: kubus rollout restart deployment/login -n login" cat "$work/login"
kubus rollout restart deployment/login -n login >/dev/null
ready login search site mail till books
eventually 10 "$first_ledger" ledger
eventually 60 "No problems" kubus why
expect "No problem" kubus why deployment/login -n login --at "$((broken - 1))"

say "the tutorial"
PATH=$bin:$PATH "$(dirname "$0")/../../compose/examples/incident" | tee "$work/tutorial"
for line in Crashing "likely cause  ann changed configmap/api-config" "successfully rolled out" "would lack configuration" "it reverted the changes"; do
  expect "$line" cat "$work/tutorial"
done
say ok
