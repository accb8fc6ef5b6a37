#!/usr/bin/env bash
# The settings of single sign-on reach the machines of a control plane: one that joins later, one that runs, and one that was off.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../sso/provider/lib.sh"
install_provider || exit
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

make_plane
end_providers() { xargs -r kill <"$work/providers"; }
trap 'end_lab end_providers' EXIT
# With one folder, the same provider runs on the loopback address of each machine.
for host in a b c; do
  on $host bash -c 'source "$0/lib.sh" && start_provider "$1" && echo "$provider_pid"' "$provider_sources" "$work/provider" >>"$work/providers"
done
issuer=$(<"$work/provider/url")
token=$(on a curl -sS --noproxy '*' --cacert "$work/provider/ca.crt" -d '' "$issuer/test/token")
# who HOST TOKEN
who() {
  on "$1" curl -sS --noproxy '*' --cacert "$work/pki/ca.crt" -H "Authorization: Bearer $2" -H 'Content-Type: application/json' -d '{}' \
    https://127.0.0.1:6443/apis/authentication.k8s.io/v1/selfsubjectreviews
}
new_claims() { as_user create token default | jq -R 'split(".")[1] | gsub("-"; "+") | gsub("_"; "/") | @base64d'; }

step "machines that join"
start_plane --oidc-issuer-url "$issuer" --oidc-client-id kubus --oidc-ca-file "$work/provider/ca.crt" --oidc-username-claim email
for host in a b c; do eventually 30 '"username":"ann@example.com"' who $host "$token"; done
before=$(as_user create token default)

step "a change on one machine"
on b kubus up --restart --oidc-username-prefix sso: --service-account-issuer https://$api:6443 >/dev/null
for host in a b c; do
  eventually 30 '"username":"sso:ann@example.com"' who $host "$token"
  eventually 30 '"username":"system:serviceaccount:default:default"' who $host "$before"
done
eventually 30 "https://$api:6443" new_claims
eventually 30 "ok       members" on c sh -c "kubus doctor || true"

step "a machine that was off"
on a kubus down >/dev/null
on c kubus up --restart --oidc-issuer-url off >/dev/null
on a kubus up >/dev/null
for host in a b c; do eventually 30 "isn't a provider of this cluster" who $host "$token"; done
say ok
