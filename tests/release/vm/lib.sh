# shellcheck shell=bash
# Shared by the tests in this folder: a node with the test image, and Pods on it.
source "$(dirname "$0")/../../e2e/lib.sh"
[[ $(hostname) == guest && -d /scratch ]] || { say "this test changes the machine: run it with tests/release/vm/run"; exit 77; }

start_node_with_image() {
  start_node "$@"
  kubus image import "$bin/../images/web.tar" >/dev/null
}
# pod NAME SCRIPT [CONTAINER-FIELDS [SPEC-FIELDS]]: creates a Pod. The fields are entries of a YAML flow mapping.
pod() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1, labels: {app: ${1%-*}}}
spec: {restartPolicy: Never, terminationGracePeriodSeconds: 0, ${4:+$4,}
       containers: [{name: c, image: kubus.local/web:1, ${3:+$3,} command: [sh, -c, '$2']}]}
YAML
}
running() { for name in "$@"; do eventually 60 Running kubus get pod "$name"; done; }
# inside POD SCRIPT
inside() { kubus exec "$1" -- sh -c "$2"; }
# value KIND/NAME JQ-FILTER
value() { kubus get "$1" -o json | jq -r "$2"; }
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
