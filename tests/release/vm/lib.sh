# shellcheck shell=bash
# Shared by the tests in this folder: a node with the test image, and Pods on it.
source "$(dirname "$0")/../../e2e/lib.sh"
source "$(dirname "$0")/pods.sh"
[[ $(hostname) == guest && -d /scratch ]] || { say "this test changes the machine: run it with tests/release/vm/run"; exit 77; }

start_node_with_image() {
  start_node "$@"
  kubus image import "$bin/../images/web.tar" >/dev/null
}
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
