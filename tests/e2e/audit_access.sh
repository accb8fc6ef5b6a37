#!/usr/bin/env bash
# --audit-access records each way to a Secret's values or into a Pod, and `kubus audit -f -o kubernetes` misses nothing across a crash.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"
ann() { kubectl --kubeconfig "$work/ann.yaml" --cache-dir "$work/cache" "$@"; }
accesses() { kubus audit --access "$@"; }
# followed FILTER: prints the Events of the follower that match.
followed() { jq -c "select($1)" "$work/followed"; }

start_node --audit-access on --ingress off
"$bin/kubus" audit --follow -o kubernetes >"$work/followed" &
follower=$!
kubus image import "$bin/../images/web.tar" >/dev/null
kubus user create ann --role edit -n default --kubeconfig "$work/ann.yaml" >/dev/null
ann create secret generic db --from-literal password=correct-horse >/dev/null
ann apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "kubus.local/web:1", command: [httpd, -f, -p, "8080"], envFrom: [{secretRef: {name: db}}]}]
YAML
eventually 60 Running kubus get pod web
lacks kubelet accesses

say "reads of Secrets"
expect password ann get secret db -o json
expect "get secrets/default/db" accesses --user ann
ann patch secret db -p '{}' >/dev/null
expect "patch secrets/default/db: the reply can show values" accesses --user ann
# The errors of these patches quote the value. A conflict isn't even among the refusals.
encoded=$(printf correct-horse | base64)
patches() { accesses -o kubernetes | jq -s 'map(select(.verb == "patch")) | length'; }
for to in finalizers uid; do
  refuse "$encoded" ann patch secret db --type json -p '[{"op":"copy","from":"/data/password","path":"/metadata/'$to'"}]'
done
equal 3 patches
kubus apply -f - >/dev/null <<'YAML'
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: reader}, rules: [{apiGroups: [""], resources: [secrets], verbs: [get]}]}
YAML
kubus user create eve --role reader -n default --kubeconfig "$work/eve.yaml" >/dev/null
refuse "cannot patch" kubus --kubeconfig "$work/eve.yaml" patch secret db -p '{"type":"x"}'
equal 3 patches
kubectl --kubeconfig "$work/ann.yaml" --cache-dir "$work/cache" get secrets -l a=b --watch >/dev/null 2>&1 &
watcher=$!
eventually 30 "watch secrets/default" accesses --user ann
kill "$watcher"
expect "list secrets/default: labels a=b" accesses --user ann --name db
revision=$(ann get secret db -o 'jsonpath={.metadata.resourceVersion}')
kubus --kubeconfig "$work/ann.yaml" get secret db --at "$revision" -o json >/dev/null
expect "get secrets/default/db: revision $revision" accesses --user ann
kubus backup "$work/backup.kubus" >/dev/null
expect "archive secrets" accesses --user admin

say "exec and port forwarding"
expect "a b" ann exec web -- sh -c 'echo a b'
expect 'connect pods/default/web (exec): container main, command sh -c "echo a b"' accesses --user ann
"$bin/kubus" port-forward web 18080:8080 >/dev/null 2>&1 &
eventually 20 "" curl -s -m 3 http://127.0.0.1:18080/
expect "(portforward): port 8080" accesses

say "the records survive a crash, and the follower continues"
before=$(accesses -o kubernetes)
kill_component store
equal "$before" accesses -o kubernetes
for _ in 1 2; do refuse Forbidden ann get secret db -n kube-system; done
ann delete secret db >/dev/null
eventually 30 '"code":200' followed '.verb == "delete" and .requestURI == "/api/v1/namespaces/default/secrets/db"'
eventually 30 '"forbid"' followed '.responseStatus.code == 403 and .annotations["kubus.io/count"] == "2"'
kill "$follower"
expect '"requestURI":"/api/v1/namespaces/default/pods/web/exec?command=sh&command=-c&command=echo%20a%20b&container=main&stderr=true&stdout=true"' \
  followed '.user.username == "ann" and .responseStatus.code == 101 and .stage == "ResponseStarted" and .sourceIPs[0]'
equal "" comm -13 <(jq -r .auditID "$work/followed" | sort) <(jq -r .auditID <<<"$before" | sort)
equal "" uniq -d <(jq -r .auditID "$work/followed" | sort)
lacks '"drop"' cat "$work/followed"
for value in correct-horse "$encoded"; do lacks "$value" cat "$work/followed"; done

kubus down >/dev/null
expect consistent kubus store check
say "ok"
