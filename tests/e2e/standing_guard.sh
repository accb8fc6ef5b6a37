#!/usr/bin/env bash
# A standing guard beside the real Helm and kubectl, for a person with the role `edit`. Needs root.
[[ $EUID == 0 ]] && command -v helm >/dev/null && command -v kubectl >/dev/null || exit 77
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"
start_node --ingress on
kubus image import "$bin/../images/web.tar" >/dev/null
kubus user create ann --role edit -n shop --create-namespace --kubeconfig "$work/ann.yaml" >/dev/null
export KUBECONFIG=$work/ann.yaml HOME=$work
ann() { env -u KUBUS_STATE "$bin/kubus" "$@" -n shop; }
visit() { curl -fsS --max-time 3 --noproxy '*' -H "Host: shop.test" http://127.0.0.1/; }
outcomes() { ann releases -o json | jq -r '[.items[].outcome] | join(" ")'; }
# upgrade GREETING PORT: the Service sends requests to 8080, and no probe notices another port.
upgrade() { helm upgrade --install shop chart --set "greeting=$1,port=$2"; }
mkdir -p "$work/chart/templates"
cd "$work"
echo '{apiVersion: v2, name: shop, version: 1.0.0}' >chart/Chart.yaml
cat >chart/templates/all.yaml <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data: {PORT: "{{ .Values.port }}"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {port: "{{ .Values.port }}"}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: web
        image: kubus.local/web:1
        command: [/bin/sh, -c, 'echo $GREETING >/tmp/index.html; exec httpd -f -p $PORT -h /tmp']
        lifecycle: {preStop: {sleep: {seconds: 1}}}
        env: [{name: GREETING, value: "{{ .Values.greeting }}"}]
        envFrom: [{configMapRef: {name: web}}]
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web},
 spec: {rules: [{host: shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
YAML
upgrade first 8080 >/dev/null
eventually 60 first visit
for _ in {1..30}; do expect first visit; done
while pause 0.1; do visit &>/dev/null || true; done &
visitor=$!
ann guard on --for 10s

say "a bad upgrade is reverted, and its check fails"
upgrade second 8081 >/dev/null
eventually 90 "Reverted" outcomes
revision=$(ann releases -o json | jq '.items[0].revision')
refuse "it reverted the changes" ann check --for 1s --since $((revision - 1)) --by ann
eventually 30 first visit
expect deployed helm status shop

say "the same values are refused, with the verdict"
refuse "kubus guard allow" upgrade second 8081
expect "refuses its values" ann guard status
equal first visit

say "Helm's next upgrade and rollback work"
upgrade second 8080 >/dev/null
eventually 30 second visit
eventually 90 "Kept" outcomes
helm rollback shop 1 >/dev/null
eventually 30 first visit
eventually 90 "Kept Kept" outcomes

say "scaling is no release"
kubectl scale deployment web --replicas 2 >/dev/null
kubectl rollout status deployment web >/dev/null

say "a bad change by kubectl is reverted until a person allows it"
break_service() { kubectl patch service web -p '{"spec": {"selector": {"app": "nothing"}}}'; }
break_service >/dev/null
eventually 90 "Reverted" eval 'outcomes | cut -d" " -f1'
eventually 30 first visit
equal 4 jq '.items | length' < <(ann get guards -o json)
refuse "kubus guard allow" break_service
ann guard allow
break_service >/dev/null
kill "$visitor"
