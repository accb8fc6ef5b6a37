#!/usr/bin/env bash
# Images from registries on loopback, with and without passwords: pull policies, pull secrets, and errors.
[[ $EUID == 0 ]] || exit 77
command -v docker-registry >/dev/null && command -v htpasswd >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"
images=$bin/../images
registries=()
stop_all() {
  local rc=$?
  ((${#registries[@]} == 0)) || kill "${registries[@]}" 2>/dev/null || true
  return $rc
}
trap 'rc=$?; set +e; stop_all; (exit $rc); cleanup' EXIT

free_port() { python3 -c 'import socket; s=socket.socket(); s.bind(("127.0.0.1",0)); print(s.getsockname()[1])'; }
# registry NAME PORT [AUTH]: starts a registry.
registry() {
  mkdir -p "$work/$1"
  cat >"$work/$1.yml" <<YAML
version: 0.1
storage: {filesystem: {rootdirectory: $work/$1}}
http: {addr: "127.0.0.1:$2"}
${3:-}
YAML
  docker-registry serve "$work/$1.yml" >"$work/$1.log" 2>&1 &
  registries+=($!)
  eventually 10 "" curl -s "http://127.0.0.1:$2/v2/"
}
# push PORT NAME TAG [USER:PASSWORD]: pushes the image in web.tar.
push() { python3 "$(dirname "$0")/push.py" "$images/web.tar" "$@"; }
# pod NAME IMAGE POLICY [SPEC]
pod() {
  local more=${4:+,$4}
  kubus apply -f - >/dev/null <<<"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"$1\"},\"spec\":{\"terminationGracePeriodSeconds\":1,\"containers\":[{\"name\":\"c\",\"image\":\"$2\",\"imagePullPolicy\":\"$3\",\"command\":[\"sleep\",\"1000\"]}]$more}}"
}

open=$(free_port)
registry open "$open"
closed=$(free_port)
htpasswd -Bbn jane secret >"$work/htpasswd" 2>/dev/null
registry closed "$closed" "auth: {htpasswd: {realm: here, path: $work/htpasswd}}"
push "$open" web 1
push "$open" team/tools 2
push "$closed" private/web 1 jane:secret
start_node

say "a registry without passwords"
pod never "127.0.0.1:$open/web:1" Never
eventually 20 ErrImageNeverPull kubus get pod never
pod present "127.0.0.1:$open/web:1" IfNotPresent
pod always "127.0.0.1:$open/team/tools:2" Always
eventually 40 Running kubus get pod present
eventually 40 Running kubus get pod always
eventually 40 Running kubus get pod never
expect "@sha256:" field present status.containerStatuses.0.imageID

say "missing images and invalid names"
pod absent "127.0.0.1:$open/web:9" IfNotPresent
eventually 20 ErrImagePull kubus events pod absent --since 0 -o json # the status has it only until the first retry
expect "check its name and tag" kubus get pod absent -o json
eventually 20 ImagePullBackOff kubus get pod absent
push "$open" web 9
eventually 60 Running kubus get pod absent
pod named "127.0.0.1:$open/Web:1" IfNotPresent
eventually 20 InvalidImageName kubus get pod named

say "a registry with passwords"
pod stranger "127.0.0.1:$closed/private/web:1" Always
eventually 20 "the registry requires credentials" kubus get pod stranger -o json
# login USER PASSWORD: prints the Secret's value for the registry with passwords.
login() { printf '{"auths":{"127.0.0.1:%s":{"auth":"%s"}}}' "$closed" "$(printf '%s:%s' "$1" "$2" | base64)" | base64 -w 0; }
secret() { kubus apply -f - >/dev/null <<<"{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"$1\"},\"type\":\"kubernetes.io/dockerconfigjson\",\"data\":{\".dockerconfigjson\":\"$2\"}}"; }
secret wrong "$(login jane guess)"
pod guesser "127.0.0.1:$closed/private/web:1" Always '"imagePullSecrets":[{"name":"wrong"}]'
eventually 20 "the registry rejected the credentials" kubus get pod guesser -o json
pod waits "127.0.0.1:$closed/private/web:1" Always '"imagePullSecrets":[{"name":"later"}]'
eventually 20 'the pull secret \"later\" doesn' kubus get pod waits -o json
secret later "$(login jane secret)"
eventually 60 Running kubus get pod waits
pod borrower "127.0.0.1:$closed/private/web:1" IfNotPresent
eventually 20 "the registry requires credentials" kubus get pod borrower -o json
secret old "$(login nobody x)"
kubus apply -f - >/dev/null <<<"{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":\"cfg\"},\"type\":\"kubernetes.io/dockercfg\",\"data\":{\".dockercfg\":\"$(printf '{"http://127.0.0.1:%s":{"username":"jane","password":"secret"}}' "$closed" | base64 -w 0)\"}}"
kubus apply -f - >/dev/null <<<'{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"puller","namespace":"default"},"imagePullSecrets":[{"name":"old"},{"name":"cfg"}]}'
pod account "127.0.0.1:$closed/private/web:1" Always '"serviceAccountName":"puller"'
eventually 40 Running kubus get pod account
eventually 60 "127.0.0.1:$closed/private/web:1" kubus get nodes -o json

say "unused images are removed when their disk fills up, and imported ones stay"
stored() { ctr -a "$(sed -n 's/^  address = "\(.*\)"/\1/p' "$KUBUS_STATE/containerd/config.toml" | head -n 1)" -n k8s.io images ls -q; }
# As `docker save | gzip` writes a pulled image: its index also names a platform whose files are missing.
mkdir "$work/saved"
tar -C "$work/saved" -xf "$images/web.tar"
index=$(jq -c '.mediaType = "application/vnd.oci.image.index.v1+json" | .manifests |= map(del(.annotations)) |
  .manifests += [.manifests[0] | .digest = "sha256:" + "0" * 64 | .platform = {os: "linux", architecture: "s390x"}]' "$work/saved/index.json")
digest=$(sha256sum <<<"$index" | cut -d ' ' -f 1)
echo "$index" >"$work/saved/blobs/sha256/$digest"
jq --arg digest "sha256:$digest" --argjson size $((${#index} + 1)) '.manifests = [{mediaType, $digest, $size,
  annotations: {"io.containerd.image.name": "kubus.local/saved:1"}}]' <<<"$index" >"$work/saved/index.json"
tar -C "$work/saved" -czf "$work/saved.tgz" .
expect imported kubus image import "$work/saved.tgz"
expect kubus.local/saved:1 kubus image list
expect imported kubus image import "$images/web.tar"
kubus delete pod always --wait >/dev/null
refuse "image-gc-high-threshold" kubus up --restart --kubelet-arg image-gc-high-threshold=150
kubus up --restart --kubelet-arg image-gc-high-threshold=1 --kubelet-arg image-gc-low-threshold=0 --kubelet-arg minimum-image-ttl-duration=0s \
  --registry-mirror "mirrored.invalid=http://127.0.0.1:$closed" >/dev/null
tools_stored() { stored | grep -F team/tools; }
eventually_gone 40 tools_stored
expect "127.0.0.1:$open/web:1" stored
expect kubus.local/web:1 stored

say "a mirror gets the password of a pull secret that names it"
pod mirrored mirrored.invalid/private/web:1 Always '"imagePullSecrets":[{"name":"later"}]'
eventually 60 Running kubus get pod mirrored
expect stopped kubus down --force
say "ok"
