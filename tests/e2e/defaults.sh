#!/usr/bin/env bash
# A cluster learns which defaults of new clusters it lacks, and adopts them.
source "$(dirname "$0")/lib.sh"
setting() { kubus get clustersettings cluster -o "jsonpath=[{.spec.$1}]"; }
doctor() { kubus doctor || true; }

kubus up --api-port 0 --bus-port 0 --no-node --exclusive-hosts off --test-requests off --measure-calls off >/dev/null
eventually 30 "[true]" setting exclusivePorts
equal "[90]" setting keepChangesDays
equal "[]" setting exclusiveHosts
equal "test-requests measure-calls exclusive-hosts" eval 'kubus defaults | awk "/ cluster /{ print \$1 }" | xargs'
expect "lacks test-requests, measure-calls, exclusive-hosts" doctor

say "it adopts the named ones, and then the rest"
refuse "no such setting" kubus defaults --adopt exclusive-host
expect "A host name stays" kubus defaults --adopt exclusive-hosts
eventually 30 "[true]" setting exclusiveHosts
equal "[]" setting testRequests
kubus defaults --adopt >/dev/null
eventually 30 "[true]" setting testRequests
expect "has all defaults" kubus defaults
lacks "lacks" doctor
say passed
