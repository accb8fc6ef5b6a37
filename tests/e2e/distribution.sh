#!/usr/bin/env bash
# The push and pull tests of the OCI distribution specification, as a person with the role edit. `tests/tools distribution` installs them.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
start_node
eventually 20 kubus.io/images-port kubus get nodes -o yaml
kubus user create ann --role edit -n default --kubeconfig "$work/ann" >/dev/null
setting() { sed -n "s/^ *$1: //p" "$work/ann" | tr -d '"'; }
server=$(setting server)
# The registry has no deletion and no referrers API. It refuses sha512, and layers that weren't uploaded.
env SSL_CERT_FILE="$KUBUS_STATE/pki/ca.crt" OCI_RESULTS_DIR="$work/results" OCI_REGISTRY="${server#https://}" \
  OCI_REPO1=default/first OCI_REPO2=default/second OCI_USERNAME=ann OCI_PASSWORD="$(setting token)" \
  OCI_API_{BLOBS,MANIFESTS}_DIGEST_HEADER=true OCI_API_BLOBS_UPLOAD_CANCEL=true \
  OCI_API_{BLOBS,MANIFESTS,TAGS}_DELETE=false OCI_API_REFERRER=false OCI_DATA_{SHA512,NONDISTRIBUTABLE}=false conformance
