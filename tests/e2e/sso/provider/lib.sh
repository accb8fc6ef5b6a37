# shellcheck shell=bash
# Starts and controls the test provider (README.md).
provider_sources=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# Needs npm's registry: call it before a test enters a network of its own. Exit code 77: npm is missing.
install_provider() {
  command -v npm >/dev/null || { echo "skipped: needs npm" && exit 77; }
  (cd "$provider_sources" && { cmp -s package-lock.json node_modules/.installed ||
    { npm ci --silent --ignore-scripts --prefer-offline && cp package-lock.json node_modules/.installed; }; })
}
# start_provider FOLDER: sets $issuer, $provider_ca and $provider_pid. With the same folder it has the same URL and keys again.
start_provider() {
  mkdir -p "$1"
  rm -f "$1/url"
  node "$provider_sources/provider.js" "$1" >>"$1/log" 2>&1 &
  provider_pid=$! provider_ca=$1/ca.crt
  until [[ -s $1/url ]]; do
    kill -0 "$provider_pid" 2>/dev/null || { cat "$1/log" && return 1; }
    sleep 0.05
  done
  issuer=$(<"$1/url")
}
stop_provider() {
  kill "$provider_pid"
  wait "$provider_pid" || true
}
# provider ROUTE [JSON]: calls a route below /test/.
provider() { curl -sS --fail-with-body --noproxy '*' --cacert "$provider_ca" --data-binary "${2:-}" "$issuer/test/$1"; }
# log_in ACCOUNT: prints an ID token from the code flow.
log_in() { NODE_EXTRA_CA_CERTS=$provider_ca node "$provider_sources/login.js" "$issuer" "$1"; }
