# shellcheck shell=bash
# Installs Playwright, and runs the calling script again in namespaces of its own. Exit code 77: something that it needs is missing.
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
[[ $EUID == 0 && -x /usr/bin/chromium ]] && command -v npm >/dev/null ||
  { echo "skipped: needs root, Debian's chromium and npm" && exit 77; }
if [[ ${1:-} != inside ]]; then
  (cd "$here" && npm ci --silent --ignore-scripts --prefer-offline) || exit
  exec unshare --net --mount "$0" inside "$@"
fi
shift
source "$here/../roomy_disk.sh"
ensure_roomy_disk
source "$here/../lib.sh"
# Chromium aborts its requests with ERR_NETWORK_CHANGED when an address comes or goes, as the link-local one of each Pod's veth would.
[[ ! -e /proc/sys/net/ipv6 ]] || echo 1 >/proc/sys/net/ipv6/conf/default/addr_gen_mode
make_own_network
export PATH=$bin:$PATH KUBUS_WORK=$work
