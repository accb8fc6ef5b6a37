#!/usr/bin/env bash
# The gateway with curl and Kubernetes' Python client: large headers and bodies, streams and watches over WebSockets, port forwarding,
# the token issuer. Needs root.
[[ $EUID == 0 ]] || exit 77
# The client is a Debian package: the distribution's Python has it.
/usr/bin/python3 -c 'import kubernetes' 2>/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --node e2e-clients --api-port 0 --bus-port 0 --pod-cidr 10.216.0.0/16 >/dev/null
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<'END'
apiVersion: v1
kind: Pod
metadata: {name: tool}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    imagePullPolicy: Never
    command: [/bin/sh, -c, "httpd -p 8080 -h /www; echo tool is up; while true; do sleep 1; done"]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: reader, annotations: {kubus.io/role: view}}
END
eventually 60 "tool is up" kubus logs tool

export KUBECONFIG=$KUBUS_STATE/kubeconfig
server=$(sed -n 's/^ *server: //p' "$KUBECONFIG" | tr -d '"')
for part in certificate-authority client-certificate client-key; do
  sed -n "s/^ *$part-data: //p" "$KUBECONFIG" | tr -d '"' | base64 -d >"$work/$part"
done
api() {
  curl -sS -m 20 --cacert "$work/certificate-authority" --cert "$work/client-certificate" --key "$work/client-key" "${@:2}" "$server$1"
}

say "curl"
head -c 900000 /dev/zero | tr '\0' x >"$work/large"
printf '{"metadata":{"name":"large"},"data":{"a":"%s"}}' "$(<"$work/large")" >"$work/map"
expect "100 Continue" api /api/v1/namespaces/default/configmaps --http1.1 -v -o /dev/null --expect100-timeout 15 \
  -H 'Expect: 100-continue' -H 'Content-Type: application/json' -d "@$work/map"
expect '"kind":"ConfigMap"' api /api/v1/namespaces/default/configmaps/large
expect "2 409" api /api/v1/namespaces/default/configmaps -o /dev/null -w '%{http_version} %{http_code}' -H 'Content-Type: application/json' -d "@$work/map"
# curl 7.88 sends at most 64 KiB of headers.
printf 'X-Large: %s\n' "$(head -c 60000 "$work/large")" >"$work/header"
expect '"kind":"Pod"' api /api/v1/namespaces/default/pods/tool --http1.1 -H "@$work/header"
expect 400 api '/api/v1/pods?watch=1&resourceVersion=1&fieldSelector=spec.color=red' -o /dev/null -w '%{http_code}'
expect '"issuer":"https://kubernetes.default.svc.cluster.local"' api /.well-known/openid-configuration
expect '"alg":"ES256"' api /openid/v1/jwks

/usr/bin/python3 "$(dirname "$0")/clients.py"
kubus down >/dev/null
say "ok"
