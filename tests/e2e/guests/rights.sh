# shellcheck shell=bash disable=SC2154
# The last part of guests.sh: the rights of a guest and of its token, its certificates, and its removal.
g1() { as_guest g1 "$@"; }
keys=$work/keys
mkdir "$keys"
api=(kubectl --kubeconfig /dev/null --server https://10.77.0.1:6443 --certificate-authority "$work/n1/pki/ca.crt")
with_token() { on g1 "${api[@]}" --token "$@"; }
with_key() { on g1 "${api[@]}" --client-certificate "$keys/$1.crt" --client-key "$keys/$1.key" "${@:2}"; }
invite() { n1 node invite "$1" --address "$2" --dir "$(mktemp -u -p "$keys")"; }
token_in() { grep -oP 'token: "\K[^"]+' "$1/bootstrap.yaml"; }
# token_for NAME ADDRESS: invites the guest, and prints its token.
token_for() {
  rm -rf "$keys/files"
  n1 node invite "$1" --address "$2" --dir "$keys/files" >/dev/null
  token_in "$keys/files"
}
# certify KEY NODE HOSTS CLIENT…: requests a certificate with that command. Without HOSTS it is a client's.
certify() {
  local signer=kube-apiserver-client-kubelet usage=client
  [[ -z $3 ]] || signer=kubelet-serving usage=server
  openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$keys/$1.key" -out "$keys/$1.csr" \
    -subj "/O=system:nodes/CN=system:node:$2" ${3:+-addext "subjectAltName=$3"} 2>/dev/null
  "${@:4}" create --validate=false -f - >/dev/null <<END || return
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: {name: "node-csr-A_b *.$1"}
spec: {signerName: kubernetes.io/$signer, usages: [$usage auth], request: $(base64 -w0 "$keys/$1.csr")}
END
  "${@:4}" get csr "node-csr-A_b *.$1" -o 'jsonpath={.status.certificate}' | base64 -d >"$keys/$1.crt"
}
# create_as VERSION KIND NAME SPEC CLIENT…
create_as() { printf 'apiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "${@:1:4}" | "${@:5}" create --validate=false -f -; }
report() { g1 patch "$1" --subresource status --type merge -p "{\"status\": {$2}}"; }
guests_kubus() { on g1 kubus "$@" --kubeconfig "$(guest_pki g1)/kubeconfig"; }

say "a guest reads the present Secrets of its Pods"
for name in own foreign; do k create secret generic $name --from-literal word=first >/dev/null; done
k create configmap own --from-literal word=first >/dev/null
first=$(k get configmap own -o 'jsonpath={.metadata.resourceVersion}')
k patch configmap own -p '{"data": {"word": "second"}}' >/dev/null
reads='terminationGracePeriodSeconds: 1, containers: [{name: web, image: "kubus.local/web:1", command: [sleep, "600"], envFrom:'
create_as v1 Pod own "$to_guest, $reads [{secretRef: {name: own}}, {configMapRef: {name: own}}]}]" k >/dev/null
create_as v1 Pod foreign "nodeName: n1, $reads [{secretRef: {name: foreign}}]}]" k >/dev/null
k wait --for condition=Ready pod/own --timeout 60s >/dev/null
in_default=/api/v1/namespaces/default
g1 get --raw "$in_default/secrets?watch=1&fieldSelector=metadata.name=own" >"$keys/watch" &
eventually 10 ADDED cat "$keys/watch"
k patch secret own -p '{"stringData": {"word": "second"}}' >/dev/null
eventually 10 MODIFIED cat "$keys/watch"
equal yes g1 auth can-i watch secret/own
expect own guests_kubus get secret own
refuse Forbidden g1 get --raw "$in_default/configmaps?fieldSelector=metadata.name=own&resourceVersionMatch=Exact&resourceVersion=$first"
refuse "earlier versions" g1 get --raw "$in_default/configmaps?watch=1&fieldSelector=metadata.name=own&resourceVersion=$((first - 1))"
refuse forbidden guests_kubus history configmap/own

say "it can't attract traffic to its Pods, or act for them"
refuse "podIP must be in" report pod/own '"podIP": "10.77.0.1", "podIPs": [{"ip": "10.77.0.1"}]'
refuse "hostIP must be" report pod/own '"hostIP": "10.77.0.1", "hostIPs": [{"ip": "10.77.0.1"}]'
refuse "own Pods only" g1 create token default
refuse "own Pods only" g1 create token default --bound-object-kind Pod --bound-object-name foreign
refuse Forbidden g1 logs own
refuse metadata.annotations g1 patch pod own --subresource status -p '{"metadata": {"annotations": {"kubernetes.io/config.mirror": "x"}}}'
early_page=$(k get --raw "$in_default/pods?limit=1" | jq -r '.metadata.continue | @uri')
k delete pod own --wait=false >/dev/null

say "it gets nothing of other nodes"
for request in "get secret foreign" "get secrets" "get pods" "get pod foreign" "delete pod foreign" "get node n1" "get csr" \
  "get guestnodes" "delete node g1" "delete lease -n kube-node-lease n1" "get --raw /api/v1/nodes/g1/proxy/pods" \
  "get --raw /api/v1/pods?watch=1&resourceVersion=$first" "get --raw /api/v1/pods?watch=1&fieldSelector=spec.nodeName=n1&resourceVersion=$first" \
  "get --raw $in_default/secrets?watch=1&fieldSelector=metadata.name=foreign&resourceVersion=$first"; do
  read -ra words <<<"$request"
  refuse Forbidden g1 "${words[@]}"
done
refuse no g1 auth can-i get secret/foreign
refuse forbidden guests_kubus get secret foreign
refuse Forbidden create_as v1 Pod mirror "nodeName: g1, $to_guest, $reads [{secretRef: {name: foreign}}]}]" g1
refuse Forbidden create_as v1 Node other "" g1
event_of() { k get events --field-selector "involvedObject.name=$1,reason=$2" -o 'jsonpath={.items[0].metadata.name}'; }
# `kubectl patch` would read the Event first.
patch_event() {
  on g1 curl -s --noproxy '*' --cacert "$work/n1/pki/ca.crt" --cert "$(guest_pki g1)/kubelet-client-current.pem" -X PATCH -d '{}' \
    -H 'Content-Type: application/merge-patch+json' "https://10.77.0.1:6443/$1/namespaces/default/events/$2"
}
eventually 10 own event_of own Started
eventually 30 foreign event_of foreign Started
for group in api/v1 apis/events.k8s.io/v1; do
  expect Started patch_event $group "$(event_of own Started)"
  expect Forbidden patch_event $group "$(event_of foreign Started)"
  expect NotFound patch_event $group expired
done

say "its Node keeps its marks and its address"
for client in g1 k; do
  refuse "keeps the label and the taint" $client taint node g1 kubus.io/guest-
  refuse "keeps the label and the taint" $client label node g1 kubus.io/guest-
done
refuse "only an invited guest" k label node n2 kubus.io/guest=true
refuse "must be its name" g1 label node g1 --overwrite kubernetes.io/hostname=n1
refuse "kubus.io/stream-endpoint" g1 annotate node g1 kubus.io/stream-endpoint=tcp://10.77.0.1:1
refuse finalizers g1 patch node g1 -p '{"metadata": {"finalizers": ["example.com/stay"]}}'
refuse "only its own name" report node/g1 '"addresses": [{"type": "InternalIP", "address": "10.77.0.1"}]'
refuse "the port 10250" report node/g1 '"daemonEndpoints": {"kubeletEndpoint": {"Port": 6443}}'

say "it renews only its own certificates, which open only the API"
certify renewed g1 "" g1
expect g1 with_key renewed get node g1
certify serving g1 DNS:g1,IP:10.77.0.3 with_key renewed
expect OK openssl verify -CAfile "$work/n1/pki/ca.crt" -purpose sslserver -verify_ip 10.77.0.3 "$keys/serving.crt"
refuse "its own kubelet" certify refused n1 "" g1
for host in DNS:kubernetes IP:10.77.0.1; do refuse "its own name and address" certify refused g1 "IP:10.77.0.3,$host" g1; done
expect "a guest can't read" on g1 curl -s --noproxy '*' --cacert "$work/n1/pki/ca.crt" --cert "$keys/renewed.crt" --key "$keys/renewed.key" \
  https://10.77.0.2:10270/v2
expect "Authorization Violation" on g1 python3 - "$work/n1/pki/ca.crt" "$keys"/renewed.{crt,key} <<'END'
import socket, ssl, sys
tls = ssl.create_default_context(cafile=sys.argv[1])
tls.load_cert_chain(*sys.argv[2:])
plain = socket.create_connection(("10.77.0.1", 4223), 10)
plain.makefile().readline()
bus = tls.wrap_socket(plain, server_hostname="10.77.0.1")
bus.sendall(b"CONNECT {}\r\n")
print(bus.recv(1000))
END

say "only administrators invite, and only with a free name and address"
for name in n1 n2 kubernetes hook.shop.svc; do refuse "$name belongs to" invite $name 10.77.0.9; done
for address in 10.77.0.{1,2,3} 127.0.0.2 169.254.1.1 10.96.0.1 10.244.9.9; do refuse "$address belongs to" invite g2 "$address"; done
k create clusterrole inviter --verb create --resource guestnodes >/dev/null
k create clusterrolebinding inviter --clusterrole inviter --user ann >/dev/null
refuse "all rights" create_as kubus.io/v1 GuestNode g2 "address: 10.77.0.9" k --as ann
refuse "the cluster has guests" n1 up --guests off --restart
replaced=$(token_for g2 10.77.0.9)
token=$(token_for g2 10.77.0.9)
refuse Unauthorized with_token "$replaced" get --raw /api
machine=$(k get nodecredential n2 -o json | jq -c '.spec | del(.address)' | tr -d '{}')
refuse "belongs to the guest g2" create_as kubus.io/v1 NodeCredential g2 "$machine, address: 10.77.0.8" k
refuse "belongs to the guest g2" create_as kubus.io/v1 NodeCredential n3 "$machine, address: 10.77.0.9" k
refuse "the guest g2" n1 up --api-name 10.77.0.9 --restart

say "a token gets only the client certificate of its guest"
refuse "cannot create" create_as kubus.io/v1 NodeCredential n3 "$machine, address: 10.77.0.8" with_token "$token"
refuse Forbidden with_token "$token" get csr
refuse "only the guest" certify refused g1 "" with_token "$token"
refuse "only the guest" certify refused g2 IP:10.77.0.9 with_token "$token"
refuse "only the guest" certify refused g2 "" with_token "$(n1 token create | grep -oPm 1 '\b[a-z0-9]{6}\.[a-z0-9]{16}\b')"
certify first g2 "" with_token "$token"
refuse "can't choose its Pod range" create_as v1 Node g2 "podCIDR: 10.77.0.0/24" with_key first
create_as v1 Node g2 "" with_key first >/dev/null

say "a guest reads no Pods of an earlier node of its name"
for past in "watch=1&timeoutSeconds=1&resourceVersion=$first" "continue=$early_page"; do
  refuse "before the guest's invitation" with_key first get --raw "$in_default/pods?fieldSelector=spec.nodeName=g2&$past"
done

say "an export has no guests"
n1 export --manifests "$work/manifests" >"$keys/export" 2>&1
equal "" find "$work/manifests" "$keys/export" -type f ! -name inviter.yaml -exec grep -il guestnode {} ';'

say "a watch ends with its right"
eventually 30 Forbidden cat "$keys/watch"

say "a removal ends the token and the certificates for good"
k delete guestnode g2 >/dev/null
certify second g2 "" with_token "$(token_for g2 10.77.0.9)"
create_as v1 Node g2 "" with_key second >/dev/null
refuse revoked with_key first get --raw /api/v1/nodes/g2
invite g4 10.77.0.6 >/dev/null
n1 backup "$work/guests.kubus" >/dev/null 2>&1
n1 node remove g2 >/dev/null
refuse revoked with_key second get --raw /api/v1/nodes/g2
refuse NotFound k get secret -n kube-system "bootstrap-token-${token%.*}"
k delete node g1 >/dev/null
refuse "kubus node invite" n1 undo last --yes
refuse NotFound k get guestnode g1
refuse revoked g1 get --raw /api/v1/nodes/g1
refuse revoked with_key renewed get --raw /api/v1/nodes/g1
refuse "token is unknown" certify refused g1 "" with_token "$(token_in "$work/g1/etc/kubus-guest")"

say "a restore brings back neither a removed guest nor the certificates of a later one"
certify lost g3 "" with_token "$(token_for g3 10.77.0.8)"
n1 down >/dev/null
n1 restore "$work/guests.kubus" --replace >/dev/null
on n1 hostname first-host
expect "guest g4" n1 up --cloud-provider absent
n1 node remove g4 >/dev/null
refuse NotFound k get guestnode g2
refuse NotFound k get node g2
certify later g3 "" with_token "$(token_for g3 10.77.0.8)"
create_as v1 Node g3 "" with_key later >/dev/null
refuse revoked with_key lost get --raw /api/v1/nodes/g3

say "a guest waits for no cloud provider, and can't have the API's host name"
lacks uninitialized k get node g3 -o 'jsonpath={.spec.taints}'
refuse "belongs to the API's certificate" invite first-host 10.77.0.7
eventually 30 first-host k get clustersettings cluster -o 'jsonpath={.metadata.annotations.kubus\.io/member-host-names}'
refuse "belongs to the API's certificate" create_as kubus.io/v1 GuestNode first-host "address: 10.77.0.7" k
n1 node remove g3 >/dev/null
expect patched k patch clustersettings cluster --type merge -p '{"spec": {"guests": false}}' --dry-run=server
