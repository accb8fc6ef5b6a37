# shellcheck shell=bash
# Shared by the tests in this folder: installs the archive, and runs the quickstart's application on a cluster under systemd.
[[ $(hostname) == guest && -d /scratch ]] || { echo "this test changes the machine: run it with tests/release/vm/installed/run"; exit 77; }
sh archive
KUBUS_BIN=/opt/kubus/bin
source "$(dirname "$0")/../../../e2e/lib.sh"
source "$(dirname "$0")/../pods.sh"
export KUBUS_STATE=/root/.kubus/default # that of kubus.service
unset KUBUS_SERVICE

get() { curl --silent --show-error --max-time 3 "$@"; }
# Starts the cluster and the application. The output of `kubus up` stays in $work/up.
start_shop() {
  kubus up | tee "$work/up"
  expect "  service    kubus.service" cat "$work/up"
  kubus image import /opt/kubus/images/web.tar >/dev/null
  kubus apply -f compose/examples/shop.yaml >/dev/null
  eventually 120 3/3 kubus get deployment shop
  shop=$(value service/shop .spec.clusterIP)
  eventually 20 "hello from shop-" get "http://$shop/"
  eventually 20 "hello from shop-" get http://192.0.2.10:30080/
}
# fetch POD URL
fetch() { kubus exec "$1" -- busybox timeout 5 busybox wget -q -O - "$2"; }
