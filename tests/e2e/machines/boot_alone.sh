#!/usr/bin/env bash
# One member of three boots alone, after a power cut and after a clean shutdown. Its Pods keep both their addresses, its site answers,
# and its NetworkPolicies hold, also without the proxy's copy of them. It reports the missing majority. Needs root.
here=$(cd "$(dirname "$0")" && pwd)
[[ -n ${LAB:-} ]] || exec "$here/../life/in-lab" "$0"
source "$here/../lib.sh"
trap 'rc=$?; ((rc == 0)) || on m1 sh -c "tail -n 15 $state/logs/*.log"; rm -rf "$work"; exit $rc' EXIT

# The Pods request /NAME/ADDRESS/ADDRESS from this server.
python3 -u -m http.server --directory "$work" 9000 >/dev/null 2>>"$work/heard" &
heard() { grep -o "GET /[^ ]*" "$work/heard" | cut -c 6- | sort -u; }
callers() { heard | cut -d / -f 1 | xargs; }
# The Pods that have sent a request since the boot, with or without success.
tried() { on m1 ls /run/tried | xargs; }
reserved() { on m1 find "$state/containerd/addresses" -name '10.*' -o -name 'fd*' | wc -l; }
site() { curl -sf -m 3 -H 'Host: web.test' http://10.77.0.1/; }
# Each Subscription sends its name and the message to this server. The writer of "former" loses its rights.
touch "$work/alerts"
python3 "$here/../http_sink.py" 9001 "$work/alerts" --address 10.77.0.254 &
alerted() { jq -r --arg words "$1" 'select(.text | contains($words)).to' "$work/alerts" | sort -u | xargs; }
# subscription NAME NAMESPACE [ADDRESS]
subscription() {
  cat <<YAML
---
{apiVersion: v1, kind: Secret, metadata: {name: $1}, stringData: {url: "http://${3:-10.77.0.254}:9001/horse-staple"}}
---
{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: $1}, spec: {kinds: [problems], namespaces: ["$2"],
  target: {type: JSON, secretName: $1, template: '{"to": "$1", "text": "{{text}}"}'}}}
YAML
}
# pod NAME [COMMAND]
pod() {
  local call="busybox timeout 2 busybox wget -qO- http://10.77.0.254:9000/$1\$(busybox ip -o address show scope global | busybox awk '{ printf \\\"/%s\\\", \$4 }')"
  cat <<YAML
---
{apiVersion: v1, kind: Pod, metadata: {name: $1, labels: {app: $1}}, spec: {nodeName: m1, terminationGracePeriodSeconds: 0, restartPolicy: OnFailure,
  volumes: [{name: tried, hostPath: {path: /run/tried, type: DirectoryOrCreate}}],
  containers: [{name: c, image: "kubus.local/web:1", volumeMounts: [{name: tried, mountPath: /tried}],
    command: [sh, -c, "${2:-"echo hello >/www/index.html; httpd -p 8080 -h /www; while :; do $call; echo $1 >/tried/$1; sleep 0.5; done"}"]}]}}
YAML
}
# boot [COMMAND…]: the command runs before Kubus starts.
boot() {
  : >"$work/heard"
  power_on m1
  "$@"
  on m1 kubus up --wait 0 >/dev/null
}
serves_as_before() {
  eventually 60 "closed free web" tried
  eventually 30 hello site
  eventually 10 "free web" callers
  equal "$(<"$work/before")" heard
  equal 6 reserved
}

mkdir -p /var/lib/cni
mount -t tmpfs cni /var/lib/cni
power_on m1 m2 m3
state=$(on m1 printenv KUBUS_STATE)
on m1 kubus up --schedulable --pod-cidr 10.244.0.0/16,fd44::/56 --service-cidr 10.96.0.0/16,fd96::/112 >/dev/null
read -ra join < <(on m1 kubus token create --control-plane --api-address 10.77.0.200)
for host in m2 m3; do on $host "${join[@]}" >/dev/null; done
on m1 kubus image import "$bin/../images/web.tar" >/dev/null
{ subscription all '*' && subscription narrow default && subscription machine '*' 10.77.0.3; } | on m1 kubus apply -f - >/dev/null
on m1 kubus user create ann --role cluster-admin -A --kubeconfig "$work/ann" >/dev/null
subscription former '*' | on m1 kubus apply --kubeconfig "$work/ann" -f - >/dev/null
on m1 kubus user delete ann >/dev/null 2>&1
# The addresses of the other Pods don't start at the beginning of the range.
pod finished true | on m1 kubus apply -f - >/dev/null
eventually 60 Completed on m1 kubus get pod finished
on m1 kubus apply -f - >/dev/null <<YAML
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: closed}, spec: {podSelector: {matchLabels: {app: closed}}, policyTypes: [Egress]}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {matchLabels: {app: web}}, ingress: [{}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {rules: [{host: web.test, http: {paths: [
  {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 8080}}}}]}}]}}
$(pod closed && pod free && pod web)
YAML
eventually 60 "closed free web" tried
eventually 30 hello site
eventually 10 "free web" callers
equal "free web" callers
heard >"$work/before"
expect /fd44: cat "$work/before"
# Other agents write their copies some seconds later.
eventually 30 web.test on m1 grep -rah web.test "$state/ingress"
on m1 sync -f "$state"
equal "" alerted majority

say "a power cut"
power_cut m1 m2 m3
# containerd doesn't sync its cached results: one is empty, one is cut, and one has only zeros. So have those of the loopback interfaces.
results=(/var/lib/cni/results/kb*-eth0)
truncate -s 0 "${results[0]}" "${results[2]}" /var/lib/cni/results/*-lo
truncate -s 200 "${results[1]}" "${results[2]}" /var/lib/cni/results/*-lo
foreign=("/var/lib/cni/results/other-${results[0]#*-}" "${results[0]%%-*}-other-eth0")
touch "${foreign[@]}"
# A reservation whose content wasn't synced.
boot on m1 sh -c "cd $state/containerd/addresses/* && touch 10.244.0.99"
serves_as_before
for file in "${foreign[@]}"; do test -e "$file"; done
eventually 30 all alerted "reaches no majority (NoMajority). It gets no answer from m2, m3."
eventually 10 "10.77.0.3 is an address of one of the cluster's machines" on m1 grep "about the majority" "$state/logs/subscriptions.log"
refuse "" on m1 grep -rq horse-staple "$state"/{store,control-plane,logs,run}

say "a clean shutdown"
on m1 kubus down >/dev/null
halt m1
boot
serves_as_before

say "without the copy of the rules, only the Pod that no policy selects starts"
power_cut m1
boot on m1 rm "$state/proxy/policy.nft"
eventually 60 free callers
eventually 30 free tried
equal free tried

say "the others start when the majority returns"
power_on m2
on m2 kubus up --wait 0 >/dev/null
serves_as_before
eventually 30 all alerted "reaches a majority again"
equal all alerted majority
say ok
