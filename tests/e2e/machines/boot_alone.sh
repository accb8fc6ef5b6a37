#!/usr/bin/env bash
# One member of three boots alone, after a power cut and after a clean shutdown. Its Pods keep both their addresses, its site answers,
# and its NetworkPolicies hold, also without the proxy's copy of them. Needs root.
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

power_on m1 m2 m3
state=$(on m1 printenv KUBUS_STATE)
on m1 kubus up --schedulable --pod-cidr 10.244.0.0/16,fd44::/56 --service-cidr 10.96.0.0/16,fd96::/112 >/dev/null
read -ra join < <(on m1 kubus token create --control-plane --api-address 10.77.0.200)
for host in m2 m3; do on $host "${join[@]}" >/dev/null; done
on m1 kubus image import "$bin/../images/web.tar" >/dev/null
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

say "a power cut"
power_cut m1 m2 m3
# A reservation whose content wasn't synced.
boot on m1 sh -c "cd $state/containerd/addresses/* && touch 10.244.0.99"
serves_as_before

say "a clean shutdown"
on m1 kubus down >/dev/null
halt m1
boot
serves_as_before

say "without the copy of the rules, only the Pod that no policy selects starts"
power_cut m1
boot on m1 rm "$state/proxy/policy.nft"
eventually 60 free callers
equal free tried

say "the others start when the majority returns"
power_on m2
on m2 kubus up --wait 0 >/dev/null
serves_as_before
say ok
