#!/usr/bin/env bash
# A worker's disk is cloned. The machine that starts second runs no Pod until a person acts, and a Problem says what to do. Needs root.
here=$(cd "$(dirname "$0")" && pwd)
[[ -n ${LAB:-} ]] || exec "$here/../life/in-lab" "$0"
source "$here/../lib.sh"
source "$here/cloning.sh"

power_on m1 m2
on m1 kubus up --ingress off >/dev/null
read -ra join < <(on m1 kubus token create)
on m2 "${join[@]}" --ingress off >/dev/null
start_database m2

say "the original reboots, and its clone starts beside it"
halt m2
clone_disk m2 m3
power_on m2
on m2 kubus up >/dev/null
eventually 30 "$(boot_of m2)" holder_of m2
# Its keeper answers late, as after a reboot of the control plane.
keeper=$(jq '.. | objects | select(.name == "machine").pid' "$LAB/disks/m2/state/run/status.json")
on m2 sh -c "kill -STOP $keeper"
on m2 sh -c "sleep 8; kill -CONT $keeper" &
refuse "another machine runs as the node m2, at 10.77.0.2" on m3 kubus up
wait $!
refuse "another machine runs as the node m2" on m3 kubus status
eventually 60 running database_on m2
equal absent database_on m3
equal "[10.77.0.2 10.77.0.2]" address_of m2
eventually 30 NodeCloned problems
expect "the machine at 10.77.0.3 runs none" on m1 kubus why node/m2
expect "kubus annotate node m2 kubus.io/refused-machine-" on m1 kubus why node/m2

say "the clone stays refused while the original is off, until a person chooses it"
halt m2
refuse "delete $state/refused-as-node" on m3 kubus up
on m3 rm "$state/refused-as-node"
on m3 kubus up >/dev/null
eventually 60 running database_on m3
eventually 30 "[10.77.0.3 10.77.0.3]" address_of m2

say "now the original is the second machine, and joins as a new node"
power_on m2
refuse "another machine runs as the node m2, at 10.77.0.3" on m2 kubus up
equal absent database_on m2
expect "its stale copy stays in" on m2 "${join[@]}" --ingress off --node other
expect "already running" on m2 kubus up
eventually 30 NodeCloned problems
on m1 kubus annotate node m2 kubus.io/refused-machine- >/dev/null
eventually 60 "[]" problems
equal running database_on m3
equal absent database_on m2
say ok
