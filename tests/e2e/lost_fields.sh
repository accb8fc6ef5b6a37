#!/usr/bin/env bash
# The store names what Kubus, or a node of 0.3.0, would ignore.
source "$(dirname "$0")/lib.sh"
kubus up --api-port 0 --bus-port 0 --hollow 1 >/dev/null

# try_set MAX_UNAVAILABLE
try_set() {
  kubus create --dry-run=server -f - 2>&1 <<YAML
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  updateStrategy: {rollingUpdate: {maxUnavailable: $1}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: c, image: x}], volumes: [{name: v, secret: {secretName: s, defaultUser: 7}}]}
YAML
}
expect "maxUnavailable: has no effect" try_set 2
lacks maxUnavailable try_set 1
lacks defaultUser try_set 1

expect "podPreemptionPolicy: has no effect" kubus create -f - <<'YAML'
{apiVersion: v1, kind: Node, metadata: {name: old}, spec: {podPreemptionPolicy: {}}}
YAML
expect patched kubus patch node old --subresource status -p '{"status":{"nodeInfo":{"kubeletVersion":"v1.36.0+kubus"}}}'
expect defaultUser try_set 1

expect created kubus create -f - <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: p}
spec: {nodeName: old, resources: {limits: {cpu: 1}}, containers: [{name: c, image: x}]}
YAML
refuse "can't resize Pod-level" kubus patch pod p --subresource resize -p '{"spec":{"resources":{"limits":{"cpu":"2"}}}}'
say ok
