#!/usr/bin/env bash
# Each message between components is a FlatBuffer of its subject's table, while a cluster uses the features that have subjects.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/../listener/listener.sh"
a() { on a kubus "$@"; }

make_lan a b c
a up --address 10.77.0.1 --allow-subscription-addresses 127.0.0.1/32 >/dev/null
read -ra join < <(a token create --control-plane)
start_listener a

say "machines join"
on c "${join[@]}" >/dev/null
read -ra join < <(a token create)
on b "${join[@]}" >/dev/null
heard wire.{Request,Replies,Event,NodeHeartbeat,MemberStatus,RaftMessage,TablesRequest,TablesPage,MachineList,MachineStatus}

say "workloads, traffic, admission and Subscriptions"
a image import "$bin/../images/web.tar" >/dev/null
a subscribe problems --alertmanager http://127.0.0.1:9093 >/dev/null
a apply -f - >/dev/null <<'YAML'
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {terminationGracePeriodSeconds: 0,
    containers: [{name: c, image: "kubus.local/web:1", command: [/bin/sh, -c, "exec httpd -f -p 8080"]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 8080}}}}}
---
{apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1beta1.external.metrics.k8s.io}, spec: {version: v1beta1,
  group: external.metrics.k8s.io, service: {namespace: default, name: absent}, groupPriorityMinimum: 1, versionPriority: 1}}
---
{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {maxReplicas: 2,
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web},
  metrics: [{type: External, external: {metric: {name: queue}, target: {type: Value, value: "1"}}}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: lost}, spec: {nodeSelector: {disk: tape}, containers: [{name: c, image: web}]}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: absent}, webhooks: [{name: a.b.example,
  clientConfig: {url: "https://127.0.0.1:9443"}, failurePolicy: Ignore, sideEffects: None, admissionReviewVersions: [v1],
  rules: [{apiGroups: [""], apiVersions: [v1], resources: [limitranges], operations: [CREATE]}]}]}
---
{apiVersion: kubus.io/v1, kind: AdmissionSubscriber, metadata: {name: absent}, spec: {failurePolicy: Ignore, timeoutSeconds: 1,
  rules: [{groups: [""], resources: [limitranges], operations: [CREATE]}]}}
YAML
a apply -f - >/dev/null <<<'{apiVersion: v1, kind: LimitRange, metadata: {name: none}, spec: {limits: [{type: Container}]}}'
eventually 60 hello a exec deploy/web -- echo hello
eventually 30 404 on a curl -si -m 2 http://10.77.0.2/missing
refuse 404 a exec deploy/web -- busybox wget -qO- http://10.77.0.2/missing

say "in a rollout, at most 5 % of the components' writes carry JSON"
before=$(wc -l <"$work/heard")
a rollout restart deploy/web >/dev/null
a scale deploy/web --replicas 2 >/dev/null
a rollout status deploy/web >/dev/null
tail -n "+$before" "$work/heard" |
  awk '/^write / { all++ } /^write json / { json++; print } END { print json + 0 " of " all; exit all < 20 || json * 20 > all }'

say "plans, statistics, metrics and replays"
expect configmap/new a plan -f - <<<'{apiVersion: v1, kind: ConfigMap, metadata: {name: new}, data: {a: b}}'
expect unchanged a check --for 1s --test-requests on --allow unchanged -- true
heard reports.{TestAgent,TestOrder,TestAnswer}
eventually 30 Mi a top nodes
a status >/dev/null
a user create ann --role view --kubeconfig "$work/ann.yaml" >/dev/null
token=$(sed -n 's/^ *token: //p' "$work/ann.yaml" | tr -d '"')
for component in store scheduler 'kubelet&node=b'; do
  eventually 10 process_open_fds on a curl -s --cacert "$work/a/pki/ca.crt" -H "Authorization: Bearer $token" \
    "https://127.0.0.1:6443/metrics?component=$component"
done
KUBUS_STATE=$work/a nsenter --net="$lab/a.net" "$bin/kubus" replay cm --speed step --name slow >/dev/null 2>&1 &
eventually 10 position a replay control slow state
kill $!
heard wire.{StreamCommand,RequestFigures,CallFigures,AdmissionRequest,WebhookCall,WebhookResult,RehearsalQuestion,RehearsalAnswer,Scrape,Metrics}
heard reports.{BalancerHeartbeat,GatewayName,PlanQuestion,PlanAnswer,DiagnosisQuestion,Diagnosis,Usage,StoreStatistics,ReplayState,MetricsAnswer}

# The bridge dials only after the list of machines has arrived.
eventually 20 "onnection refused" a get subscriptions -A -o yaml

say "keys are replaced"
a secrets rotate >/dev/null
a rotate service-account-key >/dev/null
heard wire.{KeyFile,RotationMessage}
grep '^write json' "$work/heard" | sort | uniq -c || true
stop_listener

say "the listener notices JSON, and a subject without a table"
start_listener a
for subject in heartbeat.node.x heartbeat.new.x; do
  on a python3 "$here/../nats.py" "$work/a/credentials/admin.json" --publish "kubus.default.$subject" '{"starting": true}' >/dev/null
  eventually 10 "WRONG kubus.default.$subject" cat "$work/heard"
done
say "passed"
