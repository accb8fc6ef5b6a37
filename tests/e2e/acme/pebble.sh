# shellcheck shell=bash disable=SC2154,SC2034
# Pebble, the test CA of Let's Encrypt, with real validation on port 80. Source it after ../lib.sh, in a test that runs under
# tests/e2e/isolated. In a lab, source it before make_lan, and set pebble_host to the machine that runs the CA.
pebble_dir=$work/pebble
mkdir -p "$pebble_dir"
# The CA and the cluster both find names in this file, and ask no DNS server.
printf '127.0.0.1 localhost\n' >"$pebble_dir/hosts"
printf 'passwd: files\ngroup: files\nhosts: files\n' >"$pebble_dir/nsswitch.conf"
ip link show outside >/dev/null || { say "FAILED: run this test with tests/e2e/isolated"; exit 1; }
mount --bind "$pebble_dir/hosts" /etc/hosts
mount --bind "$pebble_dir/nsswitch.conf" /etc/nsswitch.conf

# point NAME ADDRESS…: replaces the addresses of a name. A running Pebble can take 5 s to notice.
point() {
  local others address
  others=$(awk -v name="$1" '$2 != name' "$pebble_dir/hosts")
  for address in "${@:2}"; do others+=$'\n'"$address $1"; done
  printf '%s\n' "$others" >"$pebble_dir/hosts"
}
# start_pebble ADDRESS [SECONDS]: starts a CA whose certificates last that long. Sets acme_options, the options of `kubus up` that
# allow example.test, and pebble_root, the file with which clients verify the certificates. Each start has a new root.
start_pebble() {
  local there=()
  [[ -z ${pebble_host:-} ]] || there=(nsenter --net="$lab/$pebble_host.net")
  [[ -e $pebble_dir/api.crt ]] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble \
    -addext "subjectAltName=IP:$1" -keyout "$pebble_dir/api.key" -out "$pebble_dir/api.crt" 2>/dev/null
  cat >"$pebble_dir/config.json" <<JSON
{"pebble": {"listenAddress": "$1:14000", "managementListenAddress": "$1:15000", "httpPort": 80, "tlsPort": 443,
  "certificate": "$pebble_dir/api.crt", "privateKey": "$pebble_dir/api.key", "certificateValidityPeriod": ${2:-7776000}}}
JSON
  PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 "${there[@]}" pebble -config "$pebble_dir/config.json" >>"$pebble_dir/log" 2>&1 &
  pebble_pid=$!
  pebble_root=$pebble_dir/root.crt
  eventually 30 200 "${there[@]}" curl -sS --noproxy '*' --cacert "$pebble_dir/api.crt" -o "$pebble_root" -w '%{http_code}' \
    "https://$1:15000/roots/0"
  acme_options=(--acme-email ops@example.test --acme-agree --acme-domain example.test
    --acme-directory "https://$1:14000/dir" --acme-ca "$pebble_dir/api.crt")
}
stop_pebble() {
  kill "$pebble_pid"
  wait "$pebble_pid" || true
}
# pebble_orders: prints how many orders the CA has got.
pebble_orders() { grep -c 'Added order' "$pebble_dir/log" || true; }
# use_lego PROGRAM: the cluster's next order runs it in place of Debian's or the archive's lego.
use_lego() {
  local place
  place=$(helper_path lego)
  ! mountpoint -q "$place" || umount "$place"
  mount --bind "$(command -v "$1")" "$place"
}
# LEGO: such a program for the whole test, such as lego5 from tests/tools.
if [[ -n ${LEGO:-} ]]; then
  command -v "$LEGO" >/dev/null || exit 77
  use_lego "$LEGO"
fi
