#!/usr/bin/env bash
# The CLI as people use it: the history as text, a terminal, kubectl's habits, suggestions, and completion in real shells.
source "$(dirname "$0")/lib.sh"
shells=$(dirname "$0")/shells.py
export PATH=$bin:$PATH

cat >"$work/shop.yaml" <<'Y'
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: "odd:a $(b)"}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}
Y
say "without a cluster"
expect "deployment.apps/web checked (dry run)" kubus apply -f "$work/shop.yaml" --dry-run=client
refuse 'did you mean "image"?' kubus create -f - --dry-run=client < <(sed s/image:/imgae:/ "$work/shop.yaml")
refuse 'did you mean "history"?' kubus histroy
refuse 'did you mean "--selector"?' kubus get pods --selecter a=b
refuse 'did you mean "pods"?' kubus get pdos

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
kubus -n shop apply -f "$work/shop.yaml" >/dev/null
kubus -n shop wait deployment/web --for 'jsonpath={.status.conditions[?(@.type=="Available")].status}=False' >/dev/null

say "kubectl's habits"
kubectl="kubectl --kubeconfig $(realpath "$KUBUS_STATE")/kubeconfig"
refuse "$kubectl expose -n shop deployment/web" kubus -n shop expose deployment/web
refuse "$kubectl get pods --show-kind" kubus get pods --show-kind
refuse "$kubectl create namespace x" kubus create namespace x
expect "deployment.apps/web " kubus get all -n=shop
expect '"kind": "Service"' kubus -n shop get svc/web -o=json
equal "web:80" kubus get svc -n shop -o 'jsonpath={range .items[*]}{.metadata.name}:{.spec.ports[0].port}{end}'
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: dos}, data: {file: "a\r\nb"}}' | kubus apply -f - >/dev/null
equal $'a\r\nb' kubus get configmap dos -o 'jsonpath={.data.file}'
expect "Selector: app=web" kubus describe svc web -n shop
expect "Endpoints: <none>" kubus describe svc web -n shop
"$bin/kubus" get deployments -n shop -w >"$work/watched" &
watching=$!
eventually 20 "0/1" cat "$work/watched"
kubus -n shop wait deployment/web --for 'jsonpath={.status.replicas}=1' >/dev/null
kubus scale deployment/web -n shop --replicas 2 >/dev/null
eventually 20 "0/2" cat "$work/watched"
kill "$watching"
wait "$watching"
equal 1 grep -c NAME "$work/watched"

say "the history as text"
kubus -n shop wait deployment/web --for 'jsonpath={.status.replicas}=2' >/dev/null
for verb in history events; do
  command=(kubus "$verb" deployment/web -n shop)
  expect "admin changed deployment/web" "${command[@]}"
  expect "status change" "${command[@]}"
  lacks "status.replicas" "${command[@]}"
  expect "status.replicas: 1 → 2" "${command[@]}" --routine
  expect "status.replicas" "${command[@]}" -o line
  lacks "controllers" "${command[@]}" --people
  expect $'\e[31m1\e[0m → ' "$shells" show 60 "${command[@]}"
  NO_COLOR=1 "$shells" show 60 "${command[@]}" --routine >"$work/narrow"
  lacks $'\e' cat "$work/narrow"
  (($(LC_ALL=C.UTF-8 wc -L <"$work/narrow") <= 60)) || { say "FAILED: too wide: $(<"$work/narrow")"; exit 1; }
done
expect "spec.replicas: 1 → 2" kubus history deployment/web -n shop --limit 1
lacks "created" kubus history deployment/web -n shop --limit 1
refuse 'did you mean "phase"?' kubus events pods --path status.phse

say "completion"
for shell in bash zsh; do
  diff <("$shells" complete "$shell" "hist" "get pods --namespace=sh" "-n shop rollout status deploy/w" "get -n shop roles odd:" \
    "apply -f $work/sho" "get po -o ya") - <<END
history
get|pods|--namespace=shop
-n|shop|rollout|status|deploy/web
get|-n|shop|roles|odd:a \$(b)
apply|-f|$work/shop.yaml
get|po|-o|yaml
END
done
say "ok"
