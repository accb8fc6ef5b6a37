# shellcheck shell=bash
# A Pod that keeps looking up a Service. Source it after lib.sh. EXEC is a command that ends with `kubus exec POD`.

# start_lookups SERVICE EXEC…: the Pod connects to the Service's port 80 by its name, over and over.
start_lookups() {
  local loop="while [ -e /tmp/asking ]; do nc -w 3 $1 80 </dev/null 2>&1 && echo ok || echo failed; done >/tmp/lookups"
  "${@:2}" -- sh -c "touch /tmp/asking; busybox setsid sh -c '$loop; touch /tmp/done' </dev/null >/dev/null 2>&1 &"
  eventually 20 ok "${@:2}" -- busybox head -n 1 /tmp/lookups
}

# stop_lookups EXEC…: fails unless every attempt has succeeded.
stop_lookups() {
  eventually 20 "" "$@" -- busybox rm -f /tmp/asking
  eventually 20 /tmp/done "$@" -- ls /tmp/done
  equal ok "$@" -- busybox sort -u /tmp/lookups
}
