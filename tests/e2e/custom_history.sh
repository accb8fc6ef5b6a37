#!/usr/bin/env bash
# Custom objects in the CLI, here and through the gateway; in the history API, Subscriptions, the bridge, the event stream and exports;
# and their past after the definition has changed and gone.
source "$(dirname "$0")/lib.sh"

entry() { sed -n "s/^ *$1: //p" "$2" | tr -d '"'; }
# api PATH [OPTION…]: as ann.
api() { curl -sS -m 60 --cacert "$work/ca" -H "Authorization: Bearer $(entry token "$work/ann")" "${@:2}" "$(entry server "$work/ann")$1"; }
ann() { kubus "$@" --kubeconfig "$work/ann"; }
revision() { kubus get widget/a -o 'jsonpath={.metadata.resourceVersion}'; }
# definition VERSIONS
definition() {
  echo "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.example.com}, spec: {group: example.com,
    scope: Namespaced, names: {kind: Widget, plural: widgets, shortNames: [wd], categories: [toys]}, versions: [$1]}}"
}
# version NAME STORAGE FIELD
version() {
  echo "{name: $1, served: true, storage: $2, subresources: {status: {}}, additionalPrinterColumns: [{name: Size, type: integer, jsonPath: .spec.size}],
    schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {size: {type: integer}, $3: {type: string},
    pod: {type: object, x-kubernetes-preserve-unknown-fields: true}}}, status: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}"
}
widget() { echo "{apiVersion: example.com/v1, kind: Widget, metadata: {name: $1}, spec: {$2}}"; }
subscription() {
  echo "{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: sizes}, spec: {kinds: [widgets], changed: [$1], target: {type: Webhook, secretName: hook}}}"
}

port=18090
python3 "$(dirname "$0")/http_sink.py" "$port" "$work/taken" &
kubus up --no-node --api-port 0 --bus-port 0 --stream-events --allow-subscription-addresses 127.0.0.1/32 --keep-kind gadgets.example.com=1s >/dev/null
entry certificate-authority-data "$KUBUS_STATE/kubeconfig" | base64 -d >"$work/ca"
kubus user create shipper --may 'stream:*' --out "$work/shipper.json" >/dev/null 2>&1
kubus user create ann --role edit -n default --kubeconfig "$work/ann" >/dev/null

say "A definition and its first object in one command"
refuse 'there is no kind "widgets"' kubus get widgets
expect "widget.example.com/a created" kubus apply -f - <<END
$(definition "$(version v1 true color)")
---
$(widget a 'size: 1, color: red')
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, rules: [{apiGroups: [example.com], resources: ["*"], verbs: ["*"]}],
 metadata: {name: widgets, labels: {rbac.authorization.k8s.io/aggregate-to-edit: "true"}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: hook}, stringData: {url: "http://127.0.0.1:$port/"}}
END
first=$(revision)
equal $'NAME   SIZE\na      1' kubus get wd
equal widget.example.com/a ann get toys -o name
expect "Color: red" ann describe widget a
equal widgets kubus completion words -- get widg
equal widget/a kubus completion words -- why --kubeconfig "$work/ann" widget/
refuse 'spec.colour' ann apply -f - <<<"$(widget b 'colour: red')"
expect created ann create -f - <<<"$(widget b 'size: 5')"
expect labeled ann label widget/b team=x
expect deleted ann delete -f - <<<"$(widget b '')"

say "Followers get its changes"
refuse 'there is no field "sise"' kubus apply -f - <<<"$(subscription spec.sise)"
expect created kubus apply -f - <<<"$(subscription spec.size)"
echo "routes: [{name: w, from: beginning, filter: {kinds: [widgets.example.com]}, file: {path: $work/bridged}}]" >"$work/bridge.yaml"
"$bin/kubus" bridge --config "$work/bridge.yaml" &
"$bin/kubus" events widgets -f --since "$first" --kubeconfig "$work/ann" >"$work/followed" &
python3 "$(dirname "$0")/consumer.py" "$work/shipper.json" "$work/stop" >"$work/streamed" &
eventually 20 Active kubus get subscription sizes
expect configured ann apply -f - <<<"$(widget a 'size: 9, color: red, pod: {containers: [{env: [{name: WORD, value: horse}]}]}')"
fault=$(revision)
for file in taken bridged; do eventually 20 '"size":9' cat "$work/$file"; done
eventually 20 'spec.size' cat "$work/followed"
eventually 20 "$fault" cat "$work/streamed"

say "History, why and undo"
expect "spec.size" ann history widget/a
expect ann kubus blame widget/a
expect "+ spec.size: 9" ann diff -n default --from "$first"
expect '"Ready"' api /apis/example.com/v1/namespaces/default/widgets/a/status -X PATCH -H 'Content-Type: application/merge-patch+json' \
  -d '{"status": {"conditions": [{"type": "Ready", "status": "False", "reason": "TooBig"}]}}'
eventually 20 "kubus undo $fault" ann why widget/a
expect TooBig kubus why
expect '"reason":"NotReady"' api '/history/v1/diagnosis?kind=wd&namespace=default&name=a'
ann undo "$fault" --yes >/dev/null
equal 1 ann get widget a -o 'jsonpath={.spec.size}'

say "The graph has what a custom object names"
widget c 'pod: {widgetRef: {name: a}, tokenSecretName: absent}' | kubus apply -f - >/dev/null
api '/history/v1/graph?kind=wd&namespace=default&name=c' >"$work/graph"
equal "a:input absent:input c:workload" python3 -c \
  'import json, sys; print(*sorted(b["name"] + ":" + b["role"] for b in json.load(open(sys.argv[1]))["boxes"]))' "$work/graph"

say "why knows that the change behind an operator's write has been reverted"
kubus patch widget c -p '{"spec": {"size": 3}}' >/dev/null
echo "{apiVersion: example.com/v1, kind: Widget, metadata: {name: made, ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: c,
  uid: $(kubus get widget c -o 'jsonpath={.metadata.uid}'), controller: true}]}}" | kubus create -f - >/dev/null
kubus patch widget made --subresource status -p '{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}' >/dev/null
kubus undo widget/c --yes >/dev/null
eventually 20 "the operator has yet to change" kubus why widget/made

say "An undo leaves controlled custom objects to their operator"
# part OWNER: creates the widget "part".
part() {
  echo "{apiVersion: example.com/v1, kind: Widget, metadata: {name: part, ownerReferences: [{apiVersion: example.com/v1, kind: Widget, name: $1,
    uid: $(kubus get widget "$1" -o 'jsonpath={.metadata.uid}'), controller: true}]}}" | kubus create -f - >/dev/null
}
part c
kubus delete widget c >/dev/null
for name in made part; do eventually_gone 20 kubus get widget $name; done
kubus undo widget/c --yes >/dev/null
equal $'widget.example.com/a\nwidget.example.com/c' kubus get widgets -o name
part c

say "The past stays readable"
definition "$(version v1 false shade), $(version v2 true shade)" | kubus apply -f - >/dev/null
equal red ann get widget a --at "$fault" -o 'jsonpath={.spec.color}'
kubus delete crd widgets.example.com >/dev/null
eventually_gone 20 kubus get crd widgets.example.com
refuse "its definition was deleted" kubus get widgets
equal red ann get widget a --at "$fault" -o 'jsonpath={.spec.color}'
expect "spec.size" ann history widget/a
expect "- spec.size: 1" kubus diff --from "$first" --to "$fault"
expect '"a",9' api "/history/v1/table?kind=widgets.example.com&namespace=default&at=$fault"
kubus export "$work/all.kubus" --redact --mask widget:spec.color >/dev/null
equal 9 kubus get widget a --at "$fault" -o 'jsonpath={.spec.size}' --file "$work/all.kubus"
kubus get widget a --at "$fault" -o 'jsonpath={.spec}' --file "$work/all.kubus" >"$work/masked"
expect WORD cat "$work/masked"
refuse "" grep -E 'red|horse' "$work/masked"
expect "spec.size" kubus history widget/a --file "$work/all.kubus"

say "An undo brings the definition back with its objects"
expect "without its status" kubus undo crd/widgets.example.com --yes
refuse "not found" kubus get widget part
equal 1 ann get widget a -o 'jsonpath={.spec.size}'
ann patch widget a -p '{"spec": {"size": 7}}' >/dev/null
eventually 30 '"size":7' cat "$work/taken"

say "--keep-kind applies to a kind that is defined later"
expect "gadgets.example.com 1s (no such kind)" kubus status
{ definition "$(version v1 true color)" && echo --- && widget g 'size: 1'; } | sed 's/widget/gadget/g; s/Widget/Gadget/g; s/wd/gd/' | kubus apply -f - >/dev/null
created=$(kubus get gadget/g -o 'jsonpath={.metadata.resourceVersion}')
kubus delete gadget/g >/dev/null
pruned() { ! kubus get gadget/g --at "$created" 2>&1; }
eventually 30 "they are kept for 1s" pruned

say "logs follow the selector of a custom object, and refuse an invalid one"
definition "$(version v1 true color)" | sed 's/widget/picker/g; s/Widget/Picker/g; s/wd/pk/; s/pod:/selector:/' | kubus apply -f - >/dev/null
picker() { widget p "selector: $1" | sed 's/Widget/Picker/' | kubus apply -f - >/dev/null; }
picker '{app: web}'
refuse "picker/p has no Pods" kubus logs picker/p
picker '{port: 80}'
refuse "picker/p selects no Pods" kubus logs picker/p
