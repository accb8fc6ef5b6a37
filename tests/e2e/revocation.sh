#!/usr/bin/env bash
# Certificates are revoked by file, fingerprint and name, also across an undo and a restore. People have groups and an expiry.
source "$(dirname "$0")/lib.sh"
command -v kubectl >/dev/null || { say "SKIPPED: needs kubectl"; exit 77; }
# as USER COMMAND…: runs kubus or kubectl with nothing but that user's kubeconfig.
as() { env -u KUBUS_STATE PATH="$bin:$PATH" HOME="$work" KUBECONFIG="$work/$1.yaml" "${@:2}"; }
# certify FILE NAME: gets a certificate through the API, and writes FILE.crt and FILE.yaml.
certify() {
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/O=team/CN=$2" -keyout "$work/$1.key" -out "$work/$1.csr" 2>/dev/null
  as root kubectl create -f - >/dev/null <<<"{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: $1},
    spec: {signerName: kubernetes.io/kube-apiserver-client, usages: [client auth], request: $(base64 -w0 "$work/$1.csr")}}"
  as root kubectl certificate approve "$1" >/dev/null
  eventually 30 LS0t as root kubectl get csr "$1" -o 'jsonpath={.status.certificate}'
  as root kubectl get csr "$1" -o 'jsonpath={.status.certificate}' | base64 -d >"$work/$1.crt"
  sed -e "s|client-certificate-data:.*|client-certificate: $1.crt|" -e "s|client-key-data:.*|client-key: $1.key|" "$work/root.yaml" >"$work/$1.yaml"
}
refused() { refuse Unauthorized as "$1" kubectl get --raw /api/v1/namespaces/default/configmaps; }
accepted() { expect ConfigMapList as "$1" kubectl get --raw /api/v1/namespaces/default/configmaps; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
cp "$KUBUS_STATE/kubeconfig" "$work/root.yaml"
as root kubectl create rolebinding team --clusterrole edit --group team >/dev/null
for file in bob1 bob2 bob3; do certify $file bob; done
kubus backup "$work/before.kubus" >/dev/null

say "a person with a group and an expiry"
expect "groups team; until" kubus user create eve --group team --expires 30d --kubeconfig "$work/eve.yaml"
accepted eve
expect EXPIRES kubus user list
refuse "in the future" kubus user create joe --group team --expires 2020-01-01T00:00:00Z
refuse "system:" kubus user create joe --group system:masters
refuse "kubus user delete eve" kubus revoke "$work/eve.yaml"
as root kubectl get user eve -o json | jq '.metadata = {name: "joe"}' >"$work/joe.json"
expect "+ user/joe" kubus plan -f "$work/joe.json"
as root kubectl patch user eve --type merge -p '{"spec":{"expires":"2020-01-01T00:00:00Z"}}' >/dev/null
refused eve
expect "(expired)" kubus user list
as root kubectl patch user eve --type json -p '[{"op":"remove","path":"/spec/expires"},
  {"op":"move","from":"/spec/expiringTokenDigest","path":"/spec/tokenDigest"}]' >/dev/null
accepted eve

say "by file, with an open watch and a Subscription"
refuse "name one file" kubus revoke
refuse "can be replaced but not revoked" kubus revoke "$KUBUS_STATE/pki/ca.crt"
refuse forbidden as bob1 kubus revoke --user kubus-admin
as bob1 kubectl create -f - >/dev/null <<<'{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: s},
  spec: {kinds: [services], names: [none], target: {type: NATS}}}'
as bob1 kubectl get configmaps --watch >"$work/watch" 2>&1 &
watch=$!
eventually 30 kube-root-ca.crt cat "$work/watch"
as root kubectl create secret generic hook --from-literal url=https://192.0.2.1/a >/dev/null
as root kubectl create -f - >/dev/null <<<'{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: t},
  spec: {kinds: [services], names: [none], target: {type: Webhook, secretName: hook}}}'
as bob1 kubectl patch secret hook -p '{"stringData":{"url":"https://192.0.2.1/b"}}' >/dev/null
kubus revoke "$work/bob1.yaml" >"$work/revoked"
expect "subscription/s in default stops" cat "$work/revoked"
expect "subscription/t in default stops: bob chose the recipient in the Secret hook" cat "$work/revoked"
refused bob1
accepted bob2
eventually_gone 30 kill -0 $watch
eventually 30 "was revoked" kubus get subscription s
expect "revoked already" kubus revoke "$work/bob1.crt"
revision=$(as root kubectl get revocations -o 'jsonpath={.items[0].metadata.resourceVersion}')
expect permanent bash -c "'$bin/kubus' undo $revision --yes || true"
refused bob1

say "by fingerprint, and by name"
expect "is revoked" kubus revoke --fingerprint "$(openssl x509 -in "$work/bob2.crt" -noout -fingerprint -sha256)"
refused bob2
accepted bob3
expect "issued so far" kubus revoke --user bob
refused bob3
certify bob4 bob
accepted bob4
cp "$work/root.yaml" "$work/as-bob.yaml"
as as-bob kubectl config set "users.$(as root kubectl config view -o 'jsonpath={.users[0].name}').act-as" bob >/dev/null
as root kubectl create rolebinding bob --clusterrole edit --user bob >/dev/null
expect "configmap/planned" as as-bob kubus plan -f - <<<'{apiVersion: v1, kind: ConfigMap, metadata: {name: planned}}'

say "all certificates of a file, and a warning of what stays valid"
for user in kim lee; do certify $user $user; done
cat "$work/kim.crt" "$KUBUS_STATE/pki/ca.crt" "$work/lee.crt" >"$work/bundle.pem"
expect "of lee is revoked" kubus revoke "$work/bundle.pem"
for user in kim lee; do refused $user; done
as kim kubectl config set-credentials eve --token "$(as eve kubectl config view --raw -o 'jsonpath={.users[0].user.token}')" >/dev/null
expect "kubus user delete eve" kubus revoke "$work/kim.yaml"
expect "have the name kubus-admin" kubus revoke --user admin
expect "stay valid" kubus revoke --user system:serviceaccount:default:default

say "the administrator's"
expect "has a new certificate" kubus revoke "$work/root.yaml"
refused root
cp "$KUBUS_STATE/kubeconfig" "$work/second.yaml"
accepted second

say "a restore keeps them all"
kubus down >/dev/null
kubus restore "$work/before.kubus" --replace >/dev/null
kubus up >/dev/null
for user in root bob1 bob2 bob3; do refused $user; done
for user in second bob4; do accepted $user; done
eventually 30 "all issued until" kubus revoke --list
