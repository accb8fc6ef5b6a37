#!/usr/bin/env bash
# The example operator, which is built on controller-runtime, passes its tests, and leaves a history of its objects.
source "$(dirname "$0")/lib.sh"
command -v go >/dev/null || { say "skipped: go isn't installed; tests/run installs it"; exit 77; }
export KUBECONFIG=$KUBUS_STATE/kubeconfig CGO_ENABLED=0
# Without optimization Kubernetes' client compiles in half the time. go vet reads all of it again, so it runs only for an example that has changed.
vet=all
! git -C "$(dirname "$0")/../.." diff --quiet 60902f6c -- compose/examples/operator 2>/dev/null || vet=off
go -C "$(dirname "$0")/../../compose/examples/operator" test -c -vet=$vet -gcflags='all=-N -l -dwarf=false' -o "$work/operator.test"

kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
(cd "$(dirname "$0")/../../compose/examples/operator" && "$work/operator.test")
expect "spec.times" kubus history greeting/world -n greetings
