#!/usr/bin/env bash
# Trust bundles and Pod certificates, with openssl as the signer: the files in a Pod, and who can write which objects.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
# bundle NAME FILE [OPTION…]
bundle() {
  jq -n --arg name "$1" --rawfile pem "$2" '{apiVersion: "certificates.k8s.io/v1", kind: "ClusterTrustBundle",
    metadata: {name: $name}, spec: {signerName: "example.com/ca", trustBundle: $pem}}' | k create --validate=false -f - "${@:3}"
}
requests() { k get podcertificaterequests -o json | jq -c '.items[]'; }
count_requests() { echo "$(requests | wc -l) requests"; }
# answer REQUEST CONDITION [FIELDS]
answer() {
  jq --arg type "$2" --argjson fields "${3:-null}" \
    '.status = $fields + {conditions: [{type: $type, status: "True", reason: "Test", message: "decided", lastTransitionTime: (now | todate)}]}' <<<"$1" |
    k --as signer replace --validate=false --subresource status -f -
}
leaf_time() { date -u +%FT%TZ -d "$(openssl x509 -in leaf.pem -noout "$1" | cut -d= -f2)"; }
# certify REQUEST [DAYS]: prints the fields of the status.
certify() {
  jq -r .spec.stubPKCS10Request <<<"$1" | base64 -d | openssl req -inform der |
    openssl x509 -req -subj /CN=web -CA one.pem -CAkey one.key -days "${2:-1}" -out leaf.pem 2>/dev/null
  jq -n --rawfile pem leaf.pem --arg from "$(leaf_time -startdate)" --arg to "$(leaf_time -enddate)" \
    '{certificateChain: $pem, notBefore: $from, notAfter: $to, beginRefreshAt: (now + 3600 | todate)}'
}
# permit USER RULE
permit() {
  roles=$((roles + 1))
  k create --validate=false -f - >/dev/null <<<"
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: role$roles}
rules: [{apiGroups: [certificates.k8s.io], $2}]"
  k create clusterrolebinding "role$roles" --clusterrole "role$roles" --user "$1" >/dev/null
}
# as_node FILTER: the node creates a changed copy of the first request.
as_node() {
  jq ".metadata = {name: \"copy\"} | $1" <<<"$first" |
    k --as "system:node:$node" --as-group system:nodes create --validate=false --dry-run=server -f -
}
in_pod() { kubus exec web -- "$@"; }

roles=0
start_node
kubus image import "$bin/../images/web.tar" >/dev/null
cd "$work"
for ca in one two; do openssl req -x509 -newkey ed25519 -nodes -subj /CN=$ca -keyout $ca.key -out $ca.pem 2>/dev/null; done

refuse "must have the form example.com:ca:NAME" bundle plain one.pem
refuse "must be a CERTIFICATE" bundle example.com:ca:one one.key
permit signer 'resources: [clustertrustbundles, podcertificaterequests, podcertificaterequests/status], verbs: ["*"]'
refuse "cannot attest" bundle example.com:ca:one one.pem --as signer
permit signer 'resources: [signers], resourceNames: [example.com/*], verbs: [attest]'
expect created bundle example.com:ca:one one.pem --as signer
expect example.com:ca:one k --as system:serviceaccount:default:default get clustertrustbundles

kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  terminationGracePeriodSeconds: 0
  containers: [{name: web, image: kubus.local/web:1, command: [sleep, "600"], volumeMounts: [{name: tls, mountPath: /tls}]}]
  volumes:
  - name: tls
    projected:
      defaultUser: 7
      sources:
      - clusterTrustBundle: {signerName: example.com/ca, labelSelector: {}, path: ca}
      - podCertificate: {signerName: example.com/ca, keyType: ED25519, maxExpirationSeconds: 90000, credentialBundlePath: both}
      - podCertificate: {signerName: example.com/ca, keyType: RSA3072, maxExpirationSeconds: 90000, keyPath: key, certificateChainPath: chain, user: 8}
YAML
eventually 40 "2 requests" count_requests
first=$(requests | sed -n 1p) second=$(requests | sed -n 2p) node=$(field web spec.nodeName)

permit "system:node:$node" 'resources: [podcertificaterequests], verbs: [create]'
expect created as_node .
refuse "its own name" as_node '.spec.nodeName = "other"'
refuse "no Pod with" as_node '.spec.podUID = "other"'
refuse "no ServiceAccount with" as_node '.spec.serviceAccountUID = "other"'
refuse "with this signer" as_node '.spec.signerName = "example.com/other"'
refuse "PKCS#10" as_node '.spec.stubPKCS10Request = "AAAA"'

refuse "cannot sign" answer "$first" Denied
permit signer 'resources: [signers], resourceNames: [example.com/ca], verbs: [sign]'
refuse "the key of the request" answer "$first" Issued "$(certify "$second")"
refuse "the lifetime" answer "$first" Issued "$(certify "$first" 2)"
refuse "certificate of a CA" bundle example.com:ca:leaf leaf.pem
expect replaced answer "$second" Issued "$(certify "$second")"
expect replaced answer "$first" Denied
eventually 20 "is Denied (Test): decided" k get events --field-selector reason=FailedMount
refuse "can't change" answer "$(requests | sed -n 1p)" Failed

# The kubelet sends a deleted request again.
k delete podcertificaterequest "$(jq -r .metadata.name <<<"$first")" >/dev/null
eventually 30 "2 requests" count_requests
expect replaced answer "$(requests | sed -n 1p)" Issued "$(certify "$first")"
eventually 30 Running field web status.phase
for file in ca both key chain; do in_pod cat /tls/$file >$file; done
expect "both: OK" openssl verify -CAfile ca chain both
equal "$(openssl pkey -in key -pubout)" openssl x509 -in chain -noout -pubkey
equal "$(openssl pkey -in both -pubout)" openssl x509 -in both -noout -pubkey
equal $'7 600\n8 600' in_pod busybox stat -Lc '%u %a' /tls/both /tls/key
expect "tmpfs /tls" in_pod cat /proc/mounts

# A restarted kubelet follows the bundles, and needs no signer.
kill_component kubelet
expect created bundle example.com:ca:two two.pem
eventually 30 "$(sed -n 2p two.pem)" in_pod cat /tls/ca
equal "$(<key)" in_pod cat /tls/key
equal "2 requests" count_requests
equal 0 field web status.containerStatuses.0.restartCount

k delete clustertrustbundles --all >/dev/null
eventually 20 "the old files stay" k get events --field-selector reason=FailedMount
kubus delete pod web >/dev/null
eventually 20 "0 requests" count_requests
