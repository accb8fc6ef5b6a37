#!/usr/bin/env bash
# A confined namespace: refusals reach its user at once, ordinary Compose files run, and only an administrator lifts a rule.
[[ $EUID == 0 ]] && command -v docker-registry >/dev/null && command -v kubectl >/dev/null || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
# shellcheck source=tests/e2e/compose_lib.sh
source "$(dirname "$0")/compose_lib.sh"
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" "$@"; }
as() { kubectl --kubeconfig "$work/$1.yaml" "${@:2}"; }
state() { kubus get namespace "$1" -o json | jq -r '.metadata | [.labels["kubus.io/confined"], .annotations["kubus.io/confined-except"]] | join(" ")'; }
doctor() { kubus doctor || true; }
publish app:1 plain 1
image=$REGISTRY/app:1
# deployment FIELDS: with these fields in its container.
deployment() {
  echo "{apiVersion: apps/v1, kind: Deployment, metadata: {name: proxy}, spec: {replicas: 2, selector: {matchLabels: {app: proxy}},
    template: {metadata: {labels: {app: proxy}}, spec: {nodeSelector: {none: none}, containers: [{name: c, image: '$image', $1}]}}}}"
}
service() { echo "{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {ports: [{port: 25}], $1}}"; }
cd "$work"

say "the namespaces of people are confined, and refuse workloads whose Pods they would refuse"
expect "namespace/wiki created and confined" kubus user grant ann --role edit -n wiki --create-namespace
{ echo "# the proxy"; deployment "ports: [{containerPort: 80, hostPort: 80}]"; } >proxy.yaml
refuse "kubus confine team --except low-ports" as ann apply -f proxy.yaml
refuse "x-kubus-domain" ann apply -f proxy.yaml
for verb in apply plan; do refuse "proxy.yaml:2: " ann $verb -f proxy.yaml; done
refuse "--except machine" as ann run root --image "$image" --privileged
refuse "--except priorities" as ann run first --image "$image" --overrides '{"spec": {"priorityClassName": "system-node-critical"}}'
refuse "--except addresses" ann apply -f - < <(service "externalIPs: [192.0.2.77]")
refuse "--except low-ports" ann apply -f - < <(service "type: LoadBalancer")

say "compose up names the line, and changes nothing"
# site FIELD: a project with that field in line 7.
site() {
  project site <<YAML
services:
  site:
    <<: *idle
    image: $image
    healthcheck: {test: [CMD, "true"], interval: 1s}
    $1
YAML
}
for field in "ports: ['8080:80', '22:22']" "privileged: true" "cap_add: [NET_ADMIN]" "network_mode: host" "volumes: ['/etc/localtime:/zone']"; do
  site "$field"
  refuse "compose.yaml:7: the service site can't run" up
done
refuse "compose.yaml:7: " ann plan -f compose.yaml
equal "configmap/kube-root-ca.crt" kubus get configmaps,services,deployments,pods -n team -o name
k label namespace wiki pod-security.kubernetes.io/enforce=baseline >/dev/null
site "ports: ['8080:80']"
refuse 'compose.yaml:7: the service site can'"'"'t run: pods "site-trial" is forbidden: violates PodSecurity' up -n wiki
kubus apply -n wiki -f - >/dev/null <<<"{apiVersion: v1, kind: LimitRange, metadata: {name: small}, spec: {limits: [{type: Container, max: {memory: 64Mi}}]}}"
site "mem_limit: 1g"
up -n wiki --wait=false &>/dev/null
impatient_up() { ann compose up -n wiki --timeout 2 || true; }
eventually 60 "the service site isn't ready: pods" impatient_up
kubus delete deployment site -n wiki >/dev/null

say "an ordinary Compose file runs"
site "volumes: ['data:/data', './conf:/conf:ro', '/etc/localtime:/zone:ro']
    ports: ['8080:80']
    configs: [page]
    secrets: [key]
  web: {<<: *idle, image: $image, command: [busybox, httpd, -f, -p, '80'], ports: ['80'], x-kubus-domain: site.example.com}
volumes: {data: }
configs: {page: {content: text}}
secrets: {key: {file: conf/key}}"
mkdir conf && echo sent >conf/key
expect "deployment.apps/site created" up
equal sent inside site "cp /conf/key /data/orders && cat /data/orders"
kubus create -f - >/dev/null <<<'{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: first}, spec: {rules: [{host: taken.example.com}]}}'
sed -i s/site.example.com/taken.example.com/ compose.yaml
refuse "compose.yaml:11: web: ingresses.networking.k8s.io \"web\" is forbidden: spec.rules: taken.example.com belongs" up
pod=$(pods site)
refuse "--except machine" k debug -n team "$pod" --image "$image" --profile sysadmin
cd "$work"

say "a claim can't call itself bound to the volume of another namespace"
volume=$(kubus get pvc data -n team -o 'jsonpath={.spec.volumeName}')
echo "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: copy, annotations: {pv.kubernetes.io/bind-completed: 'yes'}},
  spec: {volumeName: $volume, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}" >claim.yaml
refuse "a volume of another namespace" ann apply -n wiki -f claim.yaml
kubus apply -f claim.yaml >/dev/null
kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: reader}, spec: {nodeName: $(kubus get "$pod" -n team -o 'jsonpath={.spec.nodeName}'),
  volumes: [{name: v, persistentVolumeClaim: {claimName: copy}}], containers: [{name: c, image: '$image', volumeMounts: [{name: v, mountPath: /data}]}]}}"
eventually 30 "belongs to another namespace" kubus describe pod reader
kubus delete pod/reader pvc/copy >/dev/null

say "confine shows what would break, and asks"
k create namespace old >/dev/null
kubus user create bob --role cluster-admin -n old --kubeconfig bob.yaml >/dev/null
as bob apply -f proxy.yaml >/dev/null
service "externalIPs: [192.0.2.77]" | as bob apply -f - >/dev/null
expect "they can harm the others: old" doctor
expect "service/db breaks the rule addresses" kubus confine old --dry-run
refuse "deployment.apps/proxy breaks the rule low-ports: hostPort (80)" kubus confine old </dev/null
refuse 'not "ports"' kubus confine old --except ports --yes
equal " " state old
lacks "pod/" kubus confine old --yes
lacks "harm the others" doctor

say "its objects can shrink and change in other fields, but gain nothing"
expect labeled as bob label deployment/proxy service/db tier=old
expect scaled as bob scale deployment/proxy --replicas 1
refuse "--except low-ports" as bob scale deployment/proxy --replicas 2
refuse "--except low-ports" as bob set image deployment/proxy c=other
refuse "192.0.2.78" as bob patch service db -p '{"spec": {"externalIPs": ["192.0.2.77", "192.0.2.78"]}}'
as bob create service loadbalancer balancer --tcp 2525 >/dev/null
refuse "--except addresses" as bob patch service balancer --subresource status -p '{"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.77"}]}}}'
expect deleted as bob delete deployment/proxy service/db service/balancer

say "only an administrator lifts a rule"
k create clusterrole owner --verb '*' --resource namespaces,namespaces/status --resource-name old >/dev/null
kubus user grant bob --role owner -A >/dev/null
bob() { env -u KUBUS_STATE KUBECONFIG="$work/bob.yaml" "$bin/kubus" "$@"; }
refuse "may change all namespaces" bob confine old --except machine
refuse "may change all namespaces" bob confine old --lift
refuse "may change all namespaces" as bob patch namespace old --subresource status -p '{"metadata": {"labels": {"kubus.io/confined": "no"}}}'
kubus confine old --except low-ports >/dev/null
kubus confine old --except addresses >/dev/null
equal "true low-ports,addresses" state old
expect created bob apply -f proxy.yaml
refuse "confirm with --yes" kubus confine old --enforce low-ports </dev/null
bob confine old --enforce low-ports --yes >/dev/null
refuse "may change all namespaces" bob undo "$(kubus get namespace old -o 'jsonpath={.metadata.resourceVersion}')" --yes
kubus delete deployment proxy -n old >/dev/null

say "a manifest without the label lifts nothing"
manifest() { echo "{apiVersion: v1, kind: Namespace, metadata: {name: old, labels: {${1:-}}}}"; }
expect "stays confined" k replace -f - < <(manifest)
for tool in kubus k; do
  kubus confine old --lift >/dev/null
  equal " " state old
  manifest "kubus.io/confined: 'true'" | $tool apply -f - &>/dev/null
  expect "stays confined" $tool apply -f - < <(manifest)
  equal "true " state old
done
expect "no longer confined" k label namespace old kubus.io/confined-
kubus confine old --yes >/dev/null
kubus undo last --yes &>/dev/null
equal " " state old

say "without the setting, a new namespace stays unconfined"
kubus patch clustersettings cluster -p '{"spec": {"confineNamespaces": false}}' >/dev/null
lacks confined kubus user grant ann --role edit -n free --create-namespace
