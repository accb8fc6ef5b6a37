#!/usr/bin/env bash
# One incident, as `kubus events` and Subscriptions with spec.explain report it.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

port=18471
python3 "$(dirname "$0")/http_sink.py" "$port" "$work/taken" &
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" -n shop "$@"; }
# subscribe NAME [OPTION…]
subscribe() { kubus subscribe problems -n shop --alertmanager "http://127.0.0.1:$port" --name "$1" --alert-label "via=$1" "${@:2}"; }
# alerts NAME FILTER: the distinct results for the alerts of that Subscription.
alerts() { jq -r ".[] | select(.labels.via == \"$1\") | $2" "$work/taken" | sort -u; }

kubus up --hollow 1 --api-port 0 --bus-port 0 --allow-subscription-addresses 127.0.0.1/32 >/dev/null
k create namespace shop >/dev/null
k create rolebinding team --clusterrole edit --user ann --serviceaccount shop:ci >/dev/null
k create role pager --verb '*' --resource secrets,problems >/dev/null
k create rolebinding pager --role pager --user bob >/dev/null
k create secret generic bobs --from-literal token=t >/dev/null
expect created subscribe explained
expect created subscribe limited --secret bobs
expect created subscribe plain --explain off
expect unchanged subscribe plain
k patch subscription plain --type merge -p '{"spec": {"explain": true}}' >/dev/null
expect configured subscribe plain --explain off
lacks true k get subscription plain -o 'jsonpath={.spec.explain}'
refuse "--explain takes on or off" subscribe plain --explain yes
k apply -f - >/dev/null <<<'{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 3, strategy: {type: Recreate},
  selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: "web:1"}]}}}}'
kubus rollout status deployment/web -n shop >/dev/null
start=$(k get deployment web -o 'jsonpath={.metadata.resourceVersion}')
"$bin/kubus" events -f -n shop --since "$start" >"$work/story" &

say "A rollout has four lines; filters and --routine have the rest"
k set image deployment/web c=web:2 --as system:serviceaccount:shop:ci >/dev/null
eventually 30 "rolled out" cat "$work/story"
equal 'serviceaccount:shop:ci changed deployment/web
spec.template.spec.containers[name=c].image: "web:1" → "web:2"
deployment/web is rolling out
deployment/web is rolled out: 3 Pods are ready' sed 's/^[ 0-9:-]*//' "$work/story"
expect "controllers created pod/web-" kubus events --since "$start" --routine
expect "controllers created pod/web-" kubus events --since "$start" --actor controllers
expect "changed deployment/web" kubus events --actor serviceaccount:shop:ci

say "An outage is critical and has its cause, as far as the rights reach"
k patch deployment web --as ann -p '{"spec": {"template": {"spec": {"nodeSelector": {"disk": "horse"}}}}}' >/dev/null
eventually 60 "Problem: deployment/web (Unschedulable)" cat "$work/story"
eventually 40 "ause: ann changed deployment/web (nodeSelector.disk). Way back: kubus undo" alerts explained .annotations.summary
eventually 20 critical alerts limited .labels.severity
eventually 20 'User "bob" cannot get resource "deployments"' kubus audit --refused

say "Alerts keep their labels when the Problem changes, also after a restart"
k patch deployment web -p '{"spec": {"template": {"metadata": {"annotations": {"kubus.io/fake-exit": "1 after 0s"}}, "spec": {"nodeSelector": null}}}}' >/dev/null
eventually 60 "Problem: deployment/web (Crashing)" cat "$work/story"
kill_component subscriptions
k delete deployment web >/dev/null
eventually 20 "Deleted: deployment/web (Crashing" cat "$work/story"
for name in explained limited plain; do eventually 60 "Deleted: deployment/web in shop (Crashing" alerts $name .annotations.summary; done
equal "Unschedulable critical" alerts explained '"\(.labels.reason) \(.labels.severity)"'
equal "null warning null" alerts plain '"\(.labels.reason) \(.labels.severity) \(.annotations.cause)"'
equal null alerts limited .annotations.cause
lacks horse cat "$work/taken"

say "A change of many fields is cut short"
k create configmap wide >/dev/null
k patch configmap wide -p "$(jq -nc '{data: [range(10; 40) | {"key\(.)": "x"}] | add}')" >/dev/null
eventually 10 "… 12 of 30 fields (see --routine)" cat "$work/story"
lacks key39 cat "$work/story"
expect key39 kubus events -n shop --since "$start" --routine

say "A replay of one namespace"
replayed() { kubus replay -n shop --speed max -o json "$@" | jq -r 'if .resource == "namespaces" then .name else .namespace end' | sort -u; }
equal shop replayed
kubus export "$work/all.kubus" >/dev/null
equal shop replayed --file "$work/all.kubus"
