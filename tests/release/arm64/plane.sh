#!/usr/bin/env bash
# A control plane for arm64 rolls out a Deployment on simulated nodes, and keeps its history across a restart.
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../../e2e/lib.sh"

kubus up --no-node --hollow 3 --wait 300
expect linux/arm64 kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" get --raw /version
sed /imagePullPolicy/d "$here/../../../compose/examples/shop.yaml" | kubus apply -f -
kubus rollout status deployment/shop --timeout 300
kubus scale deployment/shop --replicas 5
kubus up --restart --wait 300
kubus rollout status deployment/shop --timeout 300
expect "3 → 5" kubus history deployment/shop
say "ok"
