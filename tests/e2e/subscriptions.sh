#!/usr/bin/env bash
# The cluster runs Subscriptions: a crash reaches a receiver as a Problem, also across restarts, and only with the writer's rights.
command -v kubectl >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"

port=18471
start_sink() {
  python3 "$(dirname "$0")/http_sink.py" "$port" "$work/taken" &
  sink=$!
}
k() { kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" -n shop "$@"; }
state() { k get subscription "$1" -o jsonpath='{.status.state} {.status.lag} {.status.error}'; }
# subscribe NAME FILTER [OPTION…]
subscribe() {
  k apply -f - "${@:3}" <<<"{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: $1}, spec: {$2, target: {type: Webhook, secretName: hook}}}"
}
# The names of the ConfigMaps that have arrived, without repetitions.
maps() { jq -r 'select(.type == "io.kubus.configmaps.added").data.name' "$work/taken" | awk '!seen[$0]++' | xargs printf '%s,'; }

kubus up --hollow 1 --api-port 0 --bus-port 0 --allow-subscription-addresses 127.0.0.1/32 >/dev/null
start_sink
k create namespace shop >/dev/null
k create secret generic hook --from-literal "url=http://127.0.0.1:$port/horse" >/dev/null
k create rolebinding bob --clusterrole edit --user bob >/dev/null
equal "" pid_of subscriptions

say "A crash opens a Problem, and its end closes it"
refuse "cannot watch" subscribe crashes 'kinds: [problems], namespaces: ["*"]' --as bob
expect created subscribe crashes 'kinds: [problems]' --as bob
expect created subscribe maps 'kinds: [configmaps], by: people' --as bob
k apply -f - >/dev/null <<<'{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}, annotations: {kubus.io/fake-exit: 1 after 0s}}, spec: {containers: [{name: c, image: i}]}}}}'
eventually 60 Crashing cat "$work/taken"
expect "\"link\":\"https://$(jq -r '"\(.address):\(.apiPort)"' "$KUBUS_STATE/config.json")/ui/workload/deployments.apps/shop/web?at=" cat "$work/taken"
k delete deployment web >/dev/null
eventually 60 io.kubus.problems.kubus.io.deleted cat "$work/taken"
eventually 20 Active k get subscription crashes

say "What waits for the receiver survives a restart"
kill "$sink"
k create configmap one >/dev/null
k create configmap two >/dev/null
eventually 20 "Failing 2" state maps
refuse "subscription/maps in shop doesn't deliver: Failing" kubus doctor
refuse "" grep horse <(k get subscriptions -o yaml)
kubus down --force >/dev/null
start_sink
kubus up --dashboard-url https://kubus.example.com/ui/ >/dev/null
k create configmap three >/dev/null
eventually 60 one,two,three, maps
expect '"link":"https://kubus.example.com/ui/object/configmaps/shop/three?at=' cat "$work/taken"

say "It ends with its writer's rights, until somebody adopts it"
expect "Warning: subscription/maps in shop stops: configmaps is forbidden" k delete rolebinding bob
k create configmap four >/dev/null
eventually 20 'Forbidden 0 configmaps is forbidden: User "bob" cannot watch' state maps
equal one,two,three, maps
k annotate subscription maps kubus.io/adopt=1 >/dev/null
eventually 20 one,two,three,four, maps

say "A command that stops one says so"
expect "subscription/maps in shop stops: it needs the Secret hook" k delete secret hook --dry-run=server
kubus user create ann --role edit -n shop --kubeconfig "$work/ann" >/dev/null
k create serviceaccount robot >/dev/null
k create rolebinding robot --clusterrole edit --serviceaccount shop:robot >/dev/null
expect created subscribe anns 'kinds: [jobs]' --kubeconfig "$work/ann"
expect created subscribe robots 'kinds: [jobs]' --as system:serviceaccount:shop:robot
expect 'subscription/anns in shop stops: the user "ann" was deleted' kubus user delete ann
expect "subscription/robots in shop stops" kubus delete serviceaccount robot -n shop
k delete subscriptions anns robots >/dev/null

say "It continues after an undo of its deletion, and after a restore"
k delete subscription maps >/dev/null
kubus undo subscription/maps -n shop --yes >/dev/null
k create configmap five >/dev/null
eventually 20 four,five, maps
kill "$sink"
k create configmap waiting >/dev/null
kubus backup "$work/backup.kubus" >/dev/null
kubus down --force >/dev/null
kubus restore "$work/backup.kubus" --replace >/dev/null
start_sink
kubus up >/dev/null
k create configmap six >/dev/null
eventually 60 five,waiting,six, maps
expect '"reason":"restored"' cat "$work/taken"

say "One on everything doesn't feed itself, and the process ends with the last one"
expect created subscribe all 'kinds: ["*"], namespaces: ["*"]'
eventually 20 Active state all
k create secret generic db --from-literal password=staple >/dev/null
eventually 20 io.kubus.secrets.added cat "$work/taken"
refuse "" grep -e staple -e "$(printf staple | base64)" "$work/taken"
rests
k delete subscriptions --all >/dev/null
eventually_gone 20 grep -q '"subscriptions"' "$KUBUS_STATE/run/status.json"
