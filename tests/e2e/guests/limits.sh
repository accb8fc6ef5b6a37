# shellcheck shell=bash disable=SC2154
# A part of guests.sh: what a guest lacks is refused with the reason, and commands leave the guest out.
k create namespace limits >/dev/null
limited() { n1 "$@" -n limits; }
names_guests='tolerations: [{key: kubus.io/guest, operator: Exists}]'
tolerates_all='tolerations: [{operator: Exists}]'
runs_web='terminationGracePeriodSeconds: 1, containers: [{name: web, image: "kubus.local/web:1", command: [sleep, "600"]}]'
small_claim='spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}'
uses_claim='volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]'
# limited_object VERSION KIND NAME FIELDS
limited_object() { printf 'apiVersion: %s\nkind: %s\nmetadata: {name: %s}\n%s\n' "$@" | k create -n limits -f - >/dev/null; }
# limited_pod NAME SPEC
limited_pod() { limited_object v1 Pod "$1" "spec: {$2, $runs_web}"; }
# limited_workload KIND NAME SPEC
limited_workload() {
  limited_object apps/v1 "$1" "$2" \
    "spec: {selector: {matchLabels: {app: $2}}, template: {metadata: {labels: {app: $2}}, spec: {$3, $runs_web}}}"
}
eviction_of() { k get events -n limits --field-selector "reason=EvictedFromGuest,involvedObject.name=$1"; }
daemons_of() { k get daemonset -n limits "$1" -o 'jsonpath={.status.desiredNumberScheduled}'; }

say "only a toleration that names guests counts"
limited_workload Deployment shop "$to_guest"
refuse "without a toleration with the key kubus.io/guest" limited_pod named "nodeName: g1, $tolerates_all"
limited_pod blanket "nodeSelector: {kubus.io/guest: 'true'}, $tolerates_all"
eventually 10 "untolerated taint {kubus.io/guest" limited get pod blanket -o json
eventually 20 "the toleration {key: kubus.io/guest" in_one_line limited why pod/blanket
refuse "without a toleration" k create --raw /api/v1/namespaces/limits/pods/blanket/binding -f - \
  <<<'{"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "blanket"}, "target": {"name": "g1"}}'
limited_workload DaemonSet everywhere "$tolerates_all"
limited_workload DaemonSet agent "$to_guest"
eventually 10 2 daemons_of everywhere
eventually 10 1 daemons_of agent

say "in a plan, a deleted guest doesn't register again"
eventually 30 1/1 limited get deployment shop
in_one_line n1 plan delete node/g1 >"$work/plan"
lacks daemonset/everywhere cat "$work/plan"
expect "Pod of deployment/shop" cat "$work/plan"
limited delete pod/blanket daemonset/everywhere >/dev/null

say "a guest doesn't inherit a Pod that has named its node"
limited_pod early "nodeName: g9"
refuse "pods/limits/early names this node" n1 node invite g9 --address 10.77.0.99 --dir "$work/g9"
k delete pod -n limits early --force >/dev/null 2>&1

say "pushed images, the options of our kubelet and local claims are refused"
limited_pod plain "nodeName: g1, $names_guests"
refuse "can't run the pushed image" k set image -n limits pod/plain web=cluster.kubus.local/limits/web:1
refuse "can't act on the annotation stop.kubus.io/web" limited annotate pod plain stop.kubus.io/web=true
refuse "can't mount the local claim scratch-data" limited_pod scratch \
  "nodeName: g1, $names_guests, volumes: [{name: data, ephemeral: {volumeClaimTemplate: {$small_claim}}}]"
limited_pod before-claim "nodeName: g1, $names_guests, $uses_claim"
limited_object v1 PersistentVolumeClaim data "$small_claim"
eventually 10 "can't mount the local claim data" eviction_of before-claim
limited_pod after-claim "$to_guest, $uses_claim"
eventually 10 "can't mount the local claim data" limited get pod after-claim -o json
expect Pending limited get pvc data
limited delete pod after-claim >/dev/null

say "a later NetworkPolicy or label evicts, and the plan says so"
cat >"$work/closed.yaml" <<END
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: closed}
spec: {podSelector: {matchExpressions: [{key: app, operator: In, values: [shop, agent]}]}}
END
unenforced="a guest node can't enforce the NetworkPolicy closed"
eventually 30 1/1 limited get deployment shop
in_one_line limited plan -f "$work/closed.yaml" >"$work/plan"
expect "deployment/shop would be evicted, because $unenforced" cat "$work/plan"
lacks "start nowhere else" cat "$work/plan"
shop=$(k get pods -n limits -l app=shop -o 'jsonpath={.items[0].metadata.name}')
limited apply -f "$work/closed.yaml" >/dev/null
eventually 10 "$unenforced" eviction_of "$shop"
limited label pod plain app=shop >/dev/null
eventually 10 "$unenforced" eviction_of plain
eventually 30 "cause kubus-admin created networkpolicy/closed" in_one_line limited why deployment/shop
eventually 30 "were guests ($unenforced)" limited get pods -l app=agent -o json
on n1 "$rest" "$bin/kubus"
limited delete networkpolicy closed >/dev/null
eventually 30 1/1 limited get deployment shop

say "an upgrade leaves the guest out, and a drain empties it"
n1 upgrade --dry-run >"$work/upgrade"
refuse "" grep -w g1 "$work/upgrade"
refuse "g1 is a guest" n1 upgrade g1
n1 drain g1 --ignore-daemonsets --force >/dev/null
expect 0/1 limited get deployment shop
n1 delete namespace limits >/dev/null
n1 uncordon g1 >/dev/null
