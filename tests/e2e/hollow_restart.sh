#!/usr/bin/env bash
# After a restart of simulated nodes, each Pod has an address of its own from the cluster's range.
source "$(dirname "$0")/lib.sh"

# addresses RESTARTS: counts the different addresses of the Pods that have restarted that often.
addresses() {
  kubus get pods -o json | jq -r --argjson restarts "$1" \
    '[.items[].status | select(.containerStatuses[0] | .ready and .restartCount == $restarts).podIP | strings | select(startswith("10.128."))] | "\(unique | length) addresses"'
}

kubus up --no-node --api-port 0 --bus-port 0 --hollow 3 >/dev/null
kubus apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec: {replicas: 6, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}
YAML
eventually 30 "6 addresses" addresses 0
kubus down >/dev/null
kubus up >/dev/null
eventually 30 "6 addresses" addresses 1
