#!/usr/bin/env bash
# Helm installs, upgrades and removes a chart with hooks, lookups, probes and claims.
exec "$(dirname "$0")/../kubernetes/installs/run" "$(dirname "$0")/../kubernetes/installs/samples"
