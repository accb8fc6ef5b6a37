#!/usr/bin/env bash
# The API accepts the ID tokens of a real provider and no others, also while the provider is away. An outside program verifies the
# tokens of service accounts.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || { echo "skipped: needs root and kubectl" && exit 77; }
here=$(cd "$(dirname "$0")" && pwd)
source "$here/provider/lib.sh"
if [[ ${1:-} != inside ]]; then
  install_provider || exit
  exec "$here/../isolated" "$0" inside
fi
source "$here/../lib.sh"
server=https://127.0.0.1:6443 ca=$KUBUS_STATE/pki/ca.crt
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" "$@"; }
api() { curl -sS --noproxy '*' --cacert "$ca" "${@:2}" "$server$1"; }
post() { api "$1" -H 'Content-Type: application/json' -d "$2" "${@:3}"; }
who() { post /apis/authentication.k8s.io/v1/selfsubjectreviews '{}' -H "Authorization: Bearer $1"; }
review() {
  post /apis/authentication.k8s.io/v1/tokenreviews "{\"spec\":{\"token\":\"$1\"${2:-}}}" --cert "${ca%/*}/admin.crt" --key "${ca%/*}/admin.key"
}
with_claims() { provider token "{\"claims\":{$1}}"; }
encoded() { basenc --base64url -w0 | tr -d =; }
# as TOKEN COMMAND…: runs it with a kubeconfig that has the token.
as() {
  echo "{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
    clusters: [{name: c, cluster: {server: '$server', certificate-authority: '$ca'}}], users: [{name: u, user: {token: '$1'}}]}" >"$work/person"
  HOME=$work KUBUS_STATE='' "$2" "$3" --kubeconfig "$work/person" "${@:4}"
}

PORT=18471 start_provider "$work/provider"
kubus up --no-node --oidc-issuer-url "$issuer" --oidc-client-id kubus --oidc-ca-file "$provider_ca" --oidc-groups-claim groups \
  --oidc-groups-prefix sso: >/dev/null
kubus user create visitor --expires 1d --role view --kubeconfig "$work/visitor.yaml" >/dev/null
say "a person gets rights by a group, and appears by name"
ann=$(log_in ann)
expect "\"clientID\":\"kubus\"" api /.well-known/kubus-login
expect "$issuer#ann" as "$ann" kubectl auth whoami
refuse forbidden as "$ann" kubectl get configmaps
k create rolebinding developers --clusterrole edit --group sso:developers >/dev/null
k create deployment web --image web:1 --dry-run=client -o yaml | as "$ann" kubus apply -f - >/dev/null
expect "$issuer#ann" kubus history deployment/web
eventually 20 "$issuer#ann" sh -c "'$bin/kubus' why deployment/web || true"
expect '"groups":["sso:developers","system:authenticated"]' review "$ann"
expect "other audiences" review "$ann" ',"audiences":["vault"]'
expect '"code":403' api /kubus/providers -H "Authorization: Bearer $ann"
eventually 20 sso:developers kubus get logins
expect "whose tokens stay valid" kubus revoke --user "$issuer#ann"

say "kubus login gives a laptop the same rights, for kubus and kubectl"
mkdir "$work/laptop"
on_laptop() { env -i PATH="$bin:$PATH" HOME="$work/laptop" "$@"; }
on_laptop kubus login "$server" --ca-hash "$(kubus status | grep -om1 'sha256:\w*')" --no-open >"$work/login" 2>&1 &
login=$!
eventually 20 "$issuer/auth?" cat "$work/login"
NODE_EXTRA_CA_CERTS=$provider_ca expect "return to the terminal" node "$provider_sources/visit.js" "$(grep -om1 "$issuer/auth?\S*" "$work/login")" ann
wait "$login"
expect "logged in as $issuer#ann" cat "$work/login"
expect web on_laptop kubus get deployments
expect web on_laptop kubectl get deployments
refuse forbidden on_laptop kubectl get secrets -n kube-system

say "other tokens are refused, with a reason"
expect "it expired at" who "$(with_claims '"exp":1000')"
expect "isn't valid before" who "$(with_claims '"nbf":4000000000')"
expect "is for the audience" who "$(with_claims '"aud":"other"')"
expect "isn't a provider of this cluster" who "$(with_claims '"iss":"https://other.test"')"
expect "isn't accepted" who "$(provider token '{"alg":"ES256"}')"
IFS=. read -r _ claims _ <<<"$ann"
expect "isn't accepted" who "$(printf '{"alg":"none"}' | encoded).$claims."
text=$(printf '{"alg":"HS256"}' | encoded).$claims
expect "isn't accepted" who "$text.$(printf %s "$text" | openssl dgst -sha256 -binary -hmac "$(<"$work/provider/keys.json")" | encoded)"
eventually 10 "refused the ID token of \"ann\" from \"$issuer\": it expired" cat "$KUBUS_STATE/logs/gateway.log"

say "keys rotate, and outlive the provider and the gateway"
provider rotate
provider withdraw
new=$(provider token)
expect '"username"' who "$new"
expect "no key of the provider has signed it" who "$ann"
stop_provider
kill_component gateway
eventually 20 '"username"' who "$new"
refuse "the gateway can't use $issuer" kubus doctor
start_provider "$work/provider"

say "a configuration file, and an issuer for service accounts"
before=$(k create token default)
expect '"code":401' api /openid/v1/jwks
cat >"$work/authentication.yaml" <<YAML
apiVersion: apiserver.config.k8s.io/v1beta1
kind: AuthenticationConfiguration
jwt:
- issuer: {url: "https://127.0.0.1:1/absent", audiences: [kubus]}
  claimMappings: {username: {claim: sub, prefix: "absent:"}}
- issuer:
    url: $issuer
    discoveryURL: ${issuer/127.0.0.1/localhost}/.well-known/openid-configuration
    certificateAuthority: $(jq -Rs . "$provider_ca")
    audiences: [kubus, other]
    audienceMatchPolicy: MatchAny
  claimValidationRules: [{expression: "claims.email.endsWith('@example.com')", message: only our people}]
  claimMappings: {username: {expression: claims.sub}, groups: {claim: groups, prefix: ""}}
YAML
refuse "exclude each other" kubus up --restart --authentication-config "$work/authentication.yaml"
kubus up --restart --oidc-issuer-url off --authentication-config "$work/authentication.yaml" --service-account-issuer $server/shop >/dev/null
for algorithm in {RS,PS,ES}{256,384,512}; do expect '"username":"ann"' who "$(provider token "{\"alg\":\"$algorithm\"}")"; done
expect "only our people" who "$(with_claims '"email":"ann@other.test"')"
expect "reserved for the system" who "$(log_in eve)"
expect "reserved for the administrator" who "$(with_claims '"sub":"kubus-admin"')"
k create clusterrolebinding viewers --clusterrole view --group viewers >/dev/null
bob=$(provider token '{"account":"bob"}')
mkfifo "$work/watch"
api '/api/v1/configmaps?watch=1' -N -m 60 -H "Authorization: Bearer $bob" >"$work/watch" &
watcher=$!
exec 3<"$work/watch"
read -r event <&3
expect ADDED echo "$event"
kubus user create bob --role cluster-admin --kubeconfig "$work/bob.yaml" >/dev/null
expect "belongs to a User" api /api/v1/secrets -H "Authorization: Bearer $bob"
expect "belongs to a User" review "$bob"
k create token default --audience vault >"$work/vault"
NODE_EXTRA_CA_CERTS=$ca equal system:serviceaccount:default:default node "$provider_sources/verify.js" $server/shop vault <"$work/vault"
during=$(k create token default)
kubus backup "$work/backup" >/dev/null
cat <&3 >/dev/null
wait $watcher # ends regularly, before curl's limit

say "everything can be turned off, and returns with a backup"
kubus up --restart --authentication-config off --service-account-issuer off >/dev/null
expect "isn't a provider of this cluster" who "$new"
for token in "$before" "$during"; do
  expect '"username":"system:serviceaccount:default:default"' who "$token"
  expect '"authenticated":true' review "$token"
done
kubus down >/dev/null
kubus restore "$work/backup" --replace >/dev/null
expect "the restored backup sets --authentication-config, --service-account-issuer" kubus up
expect '"username":"ann"' who "$new"

say "the drop of a CA names the people whose kubeconfigs it breaks"
kubus rotate ca >/dev/null
refuse "  $issuer#ann" kubus rotate drop-old ca
refuse "  visitor" kubus rotate drop-old ca
expect "is dropped" kubus rotate drop-old ca --yes
say ok
