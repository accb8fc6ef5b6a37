#!/usr/bin/env bash
# Admission webhooks over real HTTPS: what clients, the history, `why` and `doctor` show of them.
source "$(dirname "$0")/lib.sh"

kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
cd "$(dirname "$0")/../.."
python3 -B -m tests.e2e.webhooks "$work"
