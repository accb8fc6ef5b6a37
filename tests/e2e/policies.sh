#!/usr/bin/env bash
# NetworkPolicies between Pods of containerd: default deny, selectors, a Service, Pods that connect as soon as they start, also
# while the proxy is down, and rules that outlive the proxy. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

start_node "$@"
kubus image import "$bin/../images/web.tar" >/dev/null
# pod NAME COMMAND: a Pod with the label app=NAME without its number.
pod() {
  cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $1, labels: {app: ${1%-*}}}
spec:
  terminationGracePeriodSeconds: 0
  restartPolicy: Never
  containers:
  - {name: c, image: kubus.local/web:1, imagePullPolicy: Never, command: [/bin/sh, -c, "$2"], ports: [{name: http, containerPort: 8080}]}
YAML
}
policy() { printf 'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: %s}\nspec: %s\n' "$1" "$2" | kubus apply -f - >/dev/null; }
{
  pod web "echo hello > /www/index.html; exec httpd -f -p 8080 -h /www"
  pod client "exec sleep 1000"
  pod other "exec sleep 1000"
  printf -- '---\n{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}}\n'
} | kubus apply -f - >/dev/null
for name in web client other; do eventually 30 Running kubus get pod "$name"; done
pod_ip=$(field web status.podIP)
ip=$(kubus get service web -o json | sed -n 's/.*"clusterIP": "\(.*\)".*/\1/p')
# get POD ADDRESS PORT
get() { kubus exec "$1" -- /bin/sh -c "printf 'GET /index.html HTTP/1.0\r\n\r\n' | nc -w 2 $2 $3"; }
eventually 20 hello get client "$ip" 80

say "a Pod waits for a proxy that has missed the cluster's first policy, and other Pods don't"
proxy=$(pid_of proxy)
kill -STOP "$proxy"
policy first '{podSelector: {matchLabels: {app: early}}, policyTypes: [Egress]}'
for name in early free; do pod "$name" "nc -w 1 $pod_ip 8080 </dev/null && echo reached; echo done"; done | kubus apply -f - >/dev/null
eventually 30 reached kubus logs free
eventually 30 "until the node enforces NetworkPolicies" field early status.containerStatuses.0.state.waiting.message
kill -CONT "$proxy"
eventually 30 "done" kubus logs early
lacks reached kubus logs early

say "default deny, except for the node"
policy deny '{podSelector: {}, policyTypes: [Ingress, Egress]}'
eventually_gone 20 get client "$pod_ip" 8080
expect hello curl -sS -m 5 "http://$pod_ip:8080/index.html"

ipv6=$(kubus exec web -- /bin/sh -c 'cat /proc/net/if_inet6' | awk '$6 == "eth0" {print $1}' | sed 's/..../&:/g; s/:$//')
! get client "$ipv6%eth0" 8080 || { say "FAILED: the Pod can be reached over IPv6"; exit 1; }

say "selectors and named ports, also through the Service"
policy web '{podSelector: {matchLabels: {app: web}}, ingress: [{from: [{podSelector: {matchLabels: {app: client}}}], ports: [{port: http}]}]}'
policy clients '{podSelector: {matchExpressions: [{key: app, operator: In, values: [client, other]}]}, policyTypes: [Egress], egress: [{to: [{podSelector: {}}]}]}'
eventually 20 hello get client "$pod_ip" 8080
expect hello get client "$ip" 80
! get other "$ip" 80 || { say "FAILED: the other Pod reaches the Service"; exit 1; }
kubus label pod other app=client --overwrite >/dev/null
eventually 20 hello get other "$ip" 80

say "Pods are isolated before their first packet"
policy web '{podSelector: {matchLabels: {app: web}}, ingress: [{}]}' # so only rules of the new Pods stop them
eventually 20 hello get client "$pod_ip" 8080
for i in 1 2 3 4 5 6; do
  pod "late-$i" "for i in 1 2; do nc -w 1 $pod_ip 8080 </dev/null && echo reached; done; echo done"
done | kubus apply -f - >/dev/null
for i in 1 2 3 4 5 6; do
  eventually 30 "done" kubus logs "late-$i"
  lacks reached kubus logs "late-$i"
done

say "rules stay while the proxy is away, and down removes them"
table=$(sed -n 's/.*"bridge": "\(.*\)",/\1/p' "$KUBUS_STATE/containerd/network.template")-policy
table=$(nft list tables ip | sed -n "s/table ip \(.*$table\)/\1/p")
kill_component proxy
refuse "" get client "$(field other status.podIP)" 8080
expect hello get client "$ip" 80
nft delete table ip "$table"
eventually 20 "table ip $table" nft list tables
kubus down --force >/dev/null
lacks "$table" nft list tables
say passed
