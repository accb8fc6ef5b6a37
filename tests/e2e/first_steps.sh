#!/usr/bin/env bash
# What a new user types first: the steps that `kubus up` suggests, manifests from a URL, and names without their kind.
source "$(dirname "$0")/lib.sh"

say "up names the next steps"
kubus up --no-node --api-port 0 --bus-port 0 --state "$KUBUS_STATE" >"$work/up"
expect "kubus ui --state $KUBUS_STATE" cat "$work/up"
expect --acme-email cat "$work/up"
equal "  export KUBECONFIG=$KUBUS_STATE/kubeconfig" tail -n 1 "$work/up"

say "one command creates a namespace, a role in it and a kubeconfig, or none of them"
expect "namespace/notes created" kubus user create ann --role edit -n notes,default --create-namespace --kubeconfig "$work/ann.yaml"
refuse "already exists" kubus user create ann --role edit -n other --create-namespace
refuse "not found" kubus get namespace other
refuse "needs --role and -n" kubus user create bob --role edit --create-namespace
ann() { env -u KUBUS_STATE KUBECONFIG="$work/ann.yaml" "$bin/kubus" "$@"; }

say "-f takes a URL"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=manifests -addext subjectAltName=IP:127.0.0.1 \
  -keyout "$work/key" -out "$work/crt" 2>/dev/null
"$(dirname "$0")/manifest_server.py" "$work/crt" "$work/key" >"$work/ports" 2>/dev/null &
eventually 20 ports cat "$work/ports"
read -r _ plain secure <"$work/ports"
http=http://127.0.0.1:$plain https=https://127.0.0.1:$secure
refuse "certificate" ann apply -f "$https/app.yaml"
export SSL_CERT_FILE=$work/crt
expect "configmap/fetched" ann plan -f "$http/app.yaml"
expect "configmap/fetched" ann apply -f "$https/moved"
equal "" ann diff -f "$http/app.yaml"
expect deleted ann delete -f "$http/app.yaml"
refuse "cannot read $http/none: the server answers 404" ann apply -f "$http/app.yaml" -f "$http/none?token=hush"
refuse "cannot read $http/app.yaml: it must have the form" ann apply -f "http://ann:hush@127.0.0.1:$plain/app.yaml"
refuse "from https to http" ann apply -f "$https/plain"
refuse "redirects too often" ann apply -f "$http/loop"
refuse "an invalid URL" ann apply -f "$http/file"
refuse "is a web page" ann apply -f "$http/page"
refuse "cannot read" ann apply -f "$http/cut"
refuse "the limit is 64 MiB" ann apply -f "$http/endless"
refuse "kubus compose up" ann apply -f - <<<"services: {}"
expect "configmap/fetched created" ann create -f "$http/app.yaml"

say "a name without its kind is looked up"
# workload KIND NAME
workload() {
  ann apply -f - >/dev/null <<Y
{apiVersion: apps/v1, kind: $1, metadata: {name: $2}, spec: {replicas: 0, selector: {matchLabels: {app: $2}},
  template: {metadata: {labels: {app: $2}}, spec: {containers: [{name: c, image: none}]}}}}
Y
}
workload Deployment web
workload Deployment secrets
ann apply -f - <<<'{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}' >/dev/null
equal $'deployment.apps/web\nservice/web' ann get web -o name
expect service/web ann get web
lacks deployment ann get secrets -o name
expect "Kind: ConfigMap" ann describe fetched
expect "using deployment/web" ann history web
expect replicas ann blame web
expect "deployment.apps/web scaled" ann scale web --replicas 0
expect restarted ann rollout restart web
refuse "deployment/web has no Pods" ann logs web
refuse "deployment/web has no Pods" ann exec web -- true
refuse "in the namespace notes found nothing" ann get Nobody
refuse "-n instead of -A" ann get web -A
refuse 'there is no kind "web"' ann delete web
workload StatefulSet web
refuse "name deployment/web or statefulset/web" ann scale web --replicas 1
refuse "name deployment/web or statefulset/web" ann logs web
revision=$(ann get fetched -o 'jsonpath={.metadata.resourceVersion}')
ann delete configmap/fetched >/dev/null
equal configmap/fetched ann get fetched --at "$revision" -o name
