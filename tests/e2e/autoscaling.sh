#!/usr/bin/env bash
# A Pod that uses its CPU: its metrics, and an autoscaler that adds a second one. It runs with a handler that a drop-in file adds to containerd.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

mkdir -p "$KUBUS_STATE/containerd/config.d"
cat >"$KUBUS_STATE/containerd/config.d/added.toml" <<TOML
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.added]
  runtime_type = "io.containerd.runc.v2"
  options.Root = "$KUBUS_STATE/containerd/runc"
TOML
start_node
expect imported kubus image import "$bin/../images/web.tar"
kubus apply -f - >/dev/null <<'YAML'
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: usual}, handler: added}
---
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: unknown}, handler: nothing}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: busy}
spec:
  selector: {matchLabels: {app: busy}}
  template:
    metadata: {labels: {app: busy}}
    spec:
      runtimeClassName: usual
      terminationGracePeriodSeconds: 0
      containers:
      - {name: c, image: kubus.local/web:1, imagePullPolicy: Never, command: [sh, -c, "while :; do :; done"],
         resources: {requests: {cpu: 50m}, limits: {cpu: 200m}}}
---
apiVersion: v1
kind: Pod
metadata: {name: odd}
spec:
  runtimeClassName: unknown
  containers: [{name: c, image: kubus.local/web:1, imagePullPolicy: Never}]
YAML
eventually 30 1/1 kubus get deployment busy
eventually 10 'no runtime for "nothing" is configured' kubus get events

say "metrics"
eventually 10 busy- kubus top pods
expect Healthy kubus get cs scheduler controller-manager etcd-0
refuse "does not allow delete" kubus delete cs scheduler
if command -v kubectl >/dev/null; then
  k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
  eventually 10 busy- k top pods -l app=busy --containers
  refuse "" k top pods no-such-pod
  expect "CPU(cores)" k top nodes --sort-by cpu
  expect Healthy k get componentstatuses scheduler controller-manager etcd-0
fi

say "autoscaling"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: busy}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: busy}
  maxReplicas: 2
  metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]
YAML
eventually 90 SuccessfulRescale kubus get events
eventually 20 2/2 kubus get deployment busy
say "ok"
