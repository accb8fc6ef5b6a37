# shellcheck shell=bash disable=SC2154,SC2034
# Clients of the registry at $api, on the machine a, for the namespace shop. Source it after lab.sh.
api=10.77.0.1:6443
admin() { on a kubus "$@"; }
login() { echo "$1:$(grep -o 'kubus~[^" ]*' "$work/$1")"; }
# push USER ARCHIVE NAME, pull USER NAME, call USER PATH [OPTION…]
push() { on a skopeo copy --dest-cert-dir "$work/certs" --dest-creds "$(login "$1")" "oci-archive:$2" "docker://$api/$3"; }
pull() { on a skopeo copy --src-cert-dir "$work/certs" --src-creds "$(login "$1")" "docker://$api/$2" "dir:$work/pulled"; }
call() { on a curl -sSi --max-time 30 --cacert "$work/certs/ca.crt" -u "$(login "$1")" "https://$api/v2/$2" "${@:3}"; }
build() { on a buildah --root "$work/buildah" --runroot "$work/buildah.run" --storage-driver vfs "$@"; }
digest_of() { echo "sha256:$(sha256sum "$1" | cut -c-64)"; }
start_upload() { call ann shop/web/blobs/uploads/ -X POST | tr -d '\r' | sed -n 's,^location: /v2/,,ip'; }
uploads() { echo "[$(find "$work"/?/images/shop_* -name '*.upload')]"; }
holders() { admin get pushedimages -n shop -o json | jq -c '[.items[] | [.status.holders[]?.node] | join(",")] | unique'; }
# pod NAME NODE IMAGE
pod() {
  admin apply -n shop -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {nodeSelector: {kubernetes.io/hostname: $2},
    terminationGracePeriodSeconds: 0, containers: [{name: c, image: 'cluster.kubus.local/shop/$3', command: [sleep, '1000']}]}}"
}
web=$bin/../images/web.tar
make_namespace() { admin apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $1}}"; }
