#!/usr/bin/env bash
# `kubus subscribe` with each target: Debian's Alertmanager behind a Service, OTLP and signatures checked by their own libraries, chat,
# a template and NATS; and the address guard. Every address is one of this test's own network namespace.
# shellcheck disable=SC2016  # backticks are the chat's
[[ $EUID == 0 ]] && command -v prometheus-alertmanager kubectl >/dev/null || exit 77
venv=${XDG_CACHE_HOME:-$HOME/.cache}/kubus-targets
if [[ ${1:-} != inside ]]; then
  "$venv/bin/python" -c 'import opentelemetry.proto, standardwebhooks' 2>/dev/null ||
    { python3 -m venv --clear "$venv" && "$venv/bin/pip" install -q --disable-pip-version-check 'opentelemetry-proto==1.*' 'standardwebhooks==1.*'; } || exit 77
  exec unshare --net "$0" inside
fi
source "$(dirname "$0")/lib.sh"
here=$(cd "$(dirname "$0")" && pwd)
make_own_network
ip address add 192.0.2.20/32 dev outside
to=http://192.0.2.20:8000 got=$work/got
mkdir "$got"
"$venv/bin/python" "$here/targets_receiver.py" 8000 "$got" &
printf 'route: {receiver: none}\nreceivers: [{name: none}]\n' >"$work/alertmanager.yaml"
prometheus-alertmanager --config.file "$work/alertmanager.yaml" --storage.path "$work/alerts" --cluster.listen-address= \
  --web.listen-address 192.0.2.20:19093 2>"$work/alertmanager.log" &
alerts() { curl -fs http://192.0.2.20:19093/api/v2/alerts | jq -c 'map(.labels | select(.alertname == "KubusProblem") | .name + " " + .team)'; }
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" -n shop "$@"; }
subscribe() { kubus subscribe -n shop "$@"; }

kubus up --hollow 1 --api-port 0 --bus-port 0 --allow-subscription-addresses 192.0.2.20/32 >/dev/null
k create namespace shop >/dev/null
kubus apply -n shop -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: alerts}
spec: {ports: [{name: web, port: 9093}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: alerts, labels: {kubernetes.io/service-name: alerts}}
addressType: IPv4
ports: [{name: web, port: 19093}]
endpoints: [{addresses: [192.0.2.20]}]
YAML

say "Mistakes are named"
refuse "there is no Secret chat in the namespace shop" subscribe problems --slack-secret chat
k create secret generic wrong --from-literal link=x >/dev/null
refuse "needs the key url; its keys: link" subscribe problems --slack-secret wrong
refuse "use --slack-secret" subscribe problems --slack "$to/chat" --secret wrong
refuse 'a message has no "txet"' subscribe pods --json "$to/json" --template <(echo '{"a": "{{txet}}"}')
expect "type: NATS" subscribe pods --nats pods --dry-run -o yaml
equal "" k get subscriptions -o name
eventually 30 "[]" alerts
eventually 30 "" bash -c 'exec 3<>/dev/tcp/192.0.2.20/8000'
refuse "the target answers 404" subscribe nodes --name probe --otlp "$to/gone" --test

say "The machine's addresses are refused, also after DNS and redirects"
for url in http://127.0.0.1:8000/refused http://localhost:8000/refused 'http://[::ffff:127.0.0.1]:8000/refused' \
  http://192.0.2.10:8000/refused "$to/to/http://127.0.0.1:8000/refused"; do
  refuse "--allow-subscription-addresses" subscribe nodes --name probe --slack "$url" --test
done
[[ ! -e $got/refused ]]
k create secret generic token --from-literal token=hush >/dev/null
expect accepted subscribe nodes --name probe --webhook "$to/to/$to/same" --secret token --test
expect "authorization=Bearer hush" cat "$got/same"
k delete subscription probe >/dev/null
eventually_gone 30 k get secret subscription-probe

say "Each target accepts a sample"
k create secret generic chat --from-literal "url=$to/chat" >/dev/null
expect "$to accepted a sample" subscribe problems --slack-secret chat --test --kubeconfig "$KUBUS_STATE/kubeconfig"
expect unchanged subscribe problems --slack-secret chat
refuse "exists with other settings" subscribe problems --slack "$to/other"
refuse "spec.by" subscribe problems --slack-secret chat --by person
expect accepted subscribe problems --alertmanager http://alerts.shop.svc:9093 --alert-label team=shop --test
expect "subscription-deployments-webhook" subscribe deployments --by people --webhook "$to/hook"
kubus get secret subscription-deployments-webhook -n shop -o 'jsonpath={.data.signing-key}' | base64 -d >"$got/key"
expect accepted subscribe --test --name deployments-webhook
expect accepted subscribe deployments --by people --otlp "$to" --test
expect accepted subscribe deployments,secrets --by people --slack "$to/changes" --test
expect accepted subscribe deployments --by people --json "$to/json" --test --template <(echo '{"say": "{{text}}", "all": "{{{changes}}}"}')
expect accepted subscribe deployments --by people --nats changes --test
kubus user create reader --may subscription:shop --out "$work/reader.json" >/dev/null
python3 "$here/nats.py" "$work/reader.json" 'kubus.default.subscription.shop.>' 'kubus.default.subscription.>' >"$got/nats" &
eventually 30 ready cat "$got/nats"
equal 1 grep -c Violation "$got/nats"

say "A crash and a change reach them"
kubus apply -n shop -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}, annotations: {kubus.io/fake-exit: 1 after 0s}}, spec: {containers: [{name: c, image: i}]}}
YAML
eventually 60 'Problem: `deployment/web` in `shop` (Crashing)' cat "$got/chat"
eventually 30 '["web shop"]' alerts
kubus scale deployment/web -n shop --replicas 2 >/dev/null
eventually 30 '"changes": [{"path": "spec.replicas", "before": 1, "after": 2}]' cat "$got/hook"
eventually 30 "INFO | kubus-admin scaled deployment/web in shop from 1 to 2 replicas | shop | path=spec.replicas | before=1 | after=2" cat "$got/v1"
eventually 30 '"all": [{"path": "spec.replicas", "before": 1, "after": 2}]' cat "$got/json"
eventually 30 "message kubus.default.subscription.shop.changes.apps.deployments.shop.web" cat "$got/nats"
kubus annotate deployment web -n shop 'note=<!channel> "*now*"' >/dev/null
eventually 30 '(none) → `&lt;!channel&gt; \"*now*\"`' cat "$got/changes"
equal "" sed -n /ownerReferences/p "$got/changes"

say "After a restart, the end of the problem is reported once"
kill_component subscriptions
kubus delete deployment web -n shop >/dev/null
eventually 60 'Deleted: `deployment/web` in `shop` (Crashing' cat "$got/chat"
eventually 30 "[]" alerts
equal 1 grep -c Deleted "$got/chat"
# shellcheck disable=SC2046  # the command of the message
expect "exit code 1" kubus $(sed -n 's/.*Deleted.*`kubus \(why [^`]*\)`.*/\1/p' "$got/chat")
