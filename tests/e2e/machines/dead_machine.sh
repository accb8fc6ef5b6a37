#!/usr/bin/env bash
# The Pods of a machine without cable or power leave Services, Ingresses and DNS long before it is NotReady, and return. A stopped kubelet
# takes nothing out of service, also behind a firewall. A machine finds the dead ones without the control plane too, also after a boot.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/web.sh"
service=http://10.77.0.1:30080 ingress=http://10.77.0.1

make_lan a b c user
on a kubus up --address 10.77.0.1 --ingress on >/dev/null
read -ra join < <(on a kubus token create)
for host in b c; do on "$host" "${join[@]}" >/dev/null; done
start_web a b c
on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: peers}
spec: {clusterIP: None, selector: {app: web}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  defaultBackend: {service: {name: web, port: {number: 80}}}
YAML
pod=$(on a kubus get pods --field-selector spec.nodeName=a -o json | jq -r '.items[0].metadata.name')
peers() { echo "$(on a kubus exec "$pod" -- /bin/busybox nslookup -type=a peers.default.svc.cluster.local. | grep -c '^Name') peers"; }
# served_by HOST…
served_by() {
  eventually 15 "[$*]" in_service a
  for url in $service $ingress; do eventually 10 "[$*]" answers "$url"; done
  eventually 10 "$# peers" peers
}
served_by a b c

say "b's cable is pulled"
cut_cable b eth0 lan
served_by a c
expect "10.77.0.2 answers no probe" on a kubus describe node b
expect "condition met" on a kubus wait node/b --for condition=Ready --timeout 10s
plug_cable b eth0 lan
served_by a b c
eventually 10 MachineReachable on a kubus get events

say "c's firewall drops the probes; then the kubelets of b and c are stopped, one after the other"
unchanged=$(web_slice a | jq .metadata.resourceVersion)
on c nft 'table inet wall { chain input { type filter hook input priority 0; ip saddr 10.77.0.1 tcp dport 10250 drop; icmp type echo-request drop; }; }'
for host in b c; do
  [[ $host == b ]] || eventually 15 "node c answers neither" cat "$work/a/logs/controllers.log"
  kubelet=$(pid_on $host kubelet)
  kill -STOP "$kubelet"
  until=$((SECONDS + 5))
  while ((SECONDS < until)) && [[ $(web_slice a | jq .metadata.resourceVersion) == "$unchanged" ]]; do pause 0.5; done
  kill -CONT "$kubelet"
  expect "$unchanged" web_slice a
done

say "b loses power"
kill_host b eth0 lan
eventually 15 "[a c]" answers $service
make_host b
connect b eth0 lan 10.77.0.2/24
on b kubus up >/dev/null
eventually 60 "[a b c]" answers $service

say "b is left alone: it avoids the others' Pods, and resets its connections to them"
pod_on_c=$(web_slice a | jq -r '.endpoints[] | select(.nodeName == "c").addresses[0]')
dns=$(on a kubus get service kube-dns -n kube-system -o json | jq -r .spec.clusterIP)
peers_of_b() { echo "$(on b busybox nslookup -type=a peers.default.svc.cluster.local. "$dns" | grep -c '^Name') peers"; }
eventually 10 "[a b c]" answers http://10.77.0.2:30080
eventually 10 "3 peers" peers_of_b
eventually 40 "$pod_on_c" cat "$work/b/proxy/rules.nft"
on b bash -c "exec <>/dev/tcp/$pod_on_c/8080; echo connected; LC_ALL=C timeout 50 cat" >"$work/held" 2>&1 &
eventually 20 connected cat "$work/held"
# A Pod's connection through a Service is translated on the bridge.
on a kubus label pod "$(web_slice a | jq -r '.endpoints[] | select(.nodeName == "c").targetRef.name')" on=c >/dev/null
on a kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Service, metadata: {name: c}, spec: {clusterIP: 10.96.0.77, selector: {"on": c}, ports: [{port: 8080}]}}'
in_pod_of_b() { nsenter -n -t "$(web_servers b)" bash -c "exec <>/dev/tcp/10.96.0.77/8080 && echo connected && LC_ALL=C timeout 50 $1"; }
eventually 10 connected in_pod_of_b true
in_pod_of_b cat >"$work/held.pod" 2>&1 &
eventually 20 connected cat "$work/held.pod"
for host in a c; do cut_cable $host eth0 lan; done
eventually 10 "[b]" answers http://10.77.0.2:30080
eventually 10 "1 peers" peers_of_b
eventually 20 "reset by peer" cat "$work/held"
eventually 20 "reset by peer" cat "$work/held.pod"

say "b boots alone"
kill_host b eth0 lan
make_host b
connect b eth0 lan 10.77.0.2/24
on b kubus up --wait 0 >/dev/null
eventually 60 "[b]" answers http://10.77.0.2:30080
eventually 10 "1 peers" peers_of_b
for host in a c; do plug_cable $host eth0 lan; done
eventually 60 "[a b c]" answers http://10.77.0.2:30080
