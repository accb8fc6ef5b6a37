#!/usr/bin/env bash
# `kubus plan` with the real programs: on the machine, remotely as a user of one namespace, over HTTPS and on an export.
source "$(dirname "$0")/lib.sh"

# plans CODE TEXT ARGUMENT…: `kubus plan` ends with that code and prints the text. Its output stays in $out.
plans() {
  local rc=0
  out=$(kubus plan "${@:3}" 2>&1) || rc=$?
  [[ $rc == "$1" && $out == *"$2"* ]] || { say "FAILED: plan ${*:3} ended with $rc, not with $1 and \"$2\": $out"; exit 1; }
}
says() { expect "$1" echo "$out"; }
# The changes other than renewals of Leases.
changes() { kubus events --since 0 --routine -o json | jq -r 'select(.resource != "leases") | "\(.revision) \(.actor) \(.type) \(.resource)/\(.name) \(.changed)"'; }
# A node lists its images up to half a minute after it has pulled them.
lists_all_images() {
  kubus get pods -A -o json | jq --argjson nodes "$(kubus get nodes -o json)" '[.items[].spec | [.nodeName, .containers[0].image]] -
    [$nodes.items[] | .status.images[]?.names[] as $image | [.metadata.name, $image]] == []'
}
problems() { kubus get problems -A -o json | jq -r '[.items[].spec | "\(.subject.name) \(.reason)"] | sort | join(",")'; }
entry() { sed -n "s/^ *$1: //p" "$work/ann.yaml" | tr -d '"'; }
api() {
  curl -sS -m 60 --cacert "$work/ca" -H "Authorization: Bearer $(entry token)" -H 'Content-Type: application/json' \
    -d "$1" "$(entry server)/history/v1/plan" | jq -rc "$2"
}
# shop MEMORY PASSWORD
shop() {
  cat <<END
{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: shop}, stringData: {user: shop, password: $2}}
---
{apiVersion: v1, kind: Service, metadata: {name: api, namespace: shop}, spec: {selector: {app: api}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec: {containers: [{name: api, image: "kubus.local/api:1", envFrom: [{secretRef: {name: db}}], resources: {requests: {memory: $1}}}]}
END
}

kubus up --hollow 2 --api-port 0 --bus-port 0 >/dev/null
shop 256Mi horse >"$work/good.yaml"
shop 3Ti zebra >"$work/bad.yaml"
say "a namespace and its objects in one plan"
plans 0 "+ deployment/api" -f - -f "$work/good.yaml" <<<'{apiVersion: v1, kind: Namespace, metadata: {name: shop}}'
refuse "not found" kubus get namespace shop
kubus apply -f - -f "$work/good.yaml" >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: shop}}'
kubus apply -f - >/dev/null <<<'{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: edge}, spec: {controller: kubus.io/ingress}}'
kubus user create ann --role edit -n shop --kubeconfig "$work/ann.yaml" >/dev/null
entry certificate-authority-data | base64 -d >"$work/ca"
kubus rollout status deployment/api -n shop --timeout 60 >/dev/null
eventually 60 true lists_all_images
rests
before=$(changes)

say "plans on the machine"
kill -9 "$(pid_of gateway)" # a plan waits for a gateway that is starting
plans 0 "No object would change" apply -f "$work/good.yaml"
plans 3 "memory 256Mi → 3Ti" -f "$work/bad.yaml"
says "password changes"
[[ $out != *"user changes"* && $out != *zebra* && $out != *emVicmE* ]] || { say "FAILED: about the Secret: $out"; exit 1; }
plans 3 "### Kubus plan: a Problem would open" -f "$work/bad.yaml" -o markdown
plans 3 '"verdict": "problems"' -f "$work/bad.yaml" -o json
foreseen=$(jq -r '[.consequences[] | select(.type == "ProblemOpens") | "\(.name) \(.reason)"] | sort | join(",")' <<<"$out")
plans 3 "service/api" delete deployment/api -n shop
plans 0 "- service/api" -f - -n shop --prune --all --prune-allowlist core/v1/Service < <(head -n 1 "$work/good.yaml")
plans 0 "What would happen" drain hollow-0
plans 3 "If node/hollow-1 were lost" lose --each
says "control plane"
plans 1 '"nowhere" not found' lose nowhere
sed 's/replicas: 2/replicas: -2/; s/port: 80/port: 0/' "$work/good.yaml" >"$work/refused.yaml"
plans 1 "service/api: $work/refused.yaml:3: " -f "$work/refused.yaml"
says "deployment/api: $work/refused.yaml:5: "
plans 2 "--each belongs to" drain hollow-0 --each
plans 1 "up to 512 objects" -f - < <(seq -f '--- {apiVersion: v1, kind: ConfigMap, metadata: {name: m%g}}' 513)

closed='{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: api, namespace: shop, annotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 192.0.2.0/244}},
  spec: {ingressClassName: edge, defaultBackend: {service: {name: api, port: {number: 80}}}}}'
plans 3 "! The API warns about ingress/api" -f - <<<"$closed"
shop 256Mi zebra >"$work/secret.yaml"
plans 0 "keep the old values" -f "$work/secret.yaml"
plans 3 "fails with --strict" -f "$work/secret.yaml" --strict
plans 0 "The guard would restart deployment/api" -f "$work/secret.yaml" --strict --guard 1m

say "a user of one namespace, from elsewhere"
ann=(--kubeconfig "$work/ann.yaml")
plans 3 "memory 256Mi → 3Ti" -f "$work/bad.yaml" "${ann[@]}"
[[ $out != *hollow-* ]] || { say "FAILED: a node is named: $out"; exit 1; }
plans 1 '"ann" cannot' drain hollow-0 "${ann[@]}"
plans 1 '"ann" cannot' lose --each "${ann[@]}"
plans 1 '"ann" cannot' delete configmap/kube-root-ca.crt -n default "${ann[@]}"
equal "safe PodsCreated" api '{"operations": [{"verb": "patch", "apiVersion": "apps/v1", "kind": "Deployment", "namespace": "shop", "name": "api",
  "subresource": "scale", "patch": {"spec": {"replicas": 3}}}]}' '"\(.verdict) \(.consequences[].type)"'
equal "operations[0].verb: required" api '{"operations": [{}]}' .message

say "an export"
kubus export "$work/shop.kubus" >/dev/null
plans 3 "memory 256Mi → 3Ti" -f "$work/bad.yaml" --file "$work/shop.kubus"
says "compared with the old ones, of secret/db"

say "no plan has changed anything, or left a process"
equal "" diff <(echo "$before") <(changes)
eventually_gone 20 pgrep -f "kubus-rehearsal --credentials $work"

say "the change does what the plan said, and its undo ends that"
kubus apply -f "$work/bad.yaml" >/dev/null
equal "api Unschedulable" echo "$foreseen"
eventually 30 "$foreseen" problems
equal "$foreseen" problems
plans 0 "memory 3Ti → 256Mi" undo last
says "✓"
kubus undo last --yes >/dev/null
