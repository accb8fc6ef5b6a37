#!/usr/bin/env bash
# Pods on three machines, one of them behind a router: addresses, large transfers, Services, names, policies, a cut cable, a killed agent, a
# removed Node. The Pods of the third machine are in an added range. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lab
make_network lan
make_network far
for host in a b c router; do make_host "$host"; done
connect a eth0 lan 10.77.0.1/24
connect b eth0 lan 10.77.0.2/24
connect router eth0 lan 10.77.0.254/24
connect router eth1 far 10.78.0.254/24
connect c eth0 far 10.78.0.3/24
on router sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'
for host in a b; do on "$host" ip route add default via 10.77.0.254; done
on c ip route add default via 10.78.0.254

on a kubus up --address 10.77.0.1 --pod-cidr 10.244.0.0/23 >/dev/null
join=$(on a kubus token create)
on b $join >/dev/null
export KUBUS_STATE=$work/a
kubus() { on a "$bin/kubus" "$@"; }

say "a node waits for a range"
refuse "kubus range add" on c $join
expect "nodes without a range: 1" kubus range list
eventually 20 10.78.0.0/24 kubus get node c -o json
refuse "overlaps 10.77.0.0/24, a network of this machine" kubus range add 10.77.0.0/16
refuse "overlaps 10.78.0.0/24, a network of the node c" kubus range add 10.78.0.0/16
eventually 30 "add a range with" kubus why node/c
expect 10.250.0.0/16 kubus range add 10.250.0.0/16
expect 10.250.0.0/24 kubus get node c -o json
for host in a b c; do eventually 20 "10.244.0.0/23,10.250.0.0/16" on "$host" kubus status; done
kubus wait node/c --for condition=Ready >/dev/null

# A Pod on each machine, which answers with its name and the client's address.
for host in a b c; do
  on "$host" kubus image import "$bin/../images/web.tar" >/dev/null
  cat <<YAML
---
apiVersion: v1
kind: Pod
metadata: {name: $host, labels: {app: web, host: $host}}
spec:
  nodeName: $host
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    imagePullPolicy: Never
    ports: [{name: http, containerPort: 8080}]
    command:
    - /bin/sh
    - -c
    - |
      mkdir -p /www/cgi-bin
      printf '#!/bin/sh\nprintf "\\\\r\\\\n"; echo "\$HOSTNAME sees \${REMOTE_ADDR##*:}"\n' > /www/cgi-bin/who
      chmod +x /www/cgi-bin/who
      head -c 20000000 /dev/zero > /www/large
      exec httpd -f -p 8080 -h /www
YAML
done | kubus apply -f - >/dev/null
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: http, nodePort: 30080}]}
---
apiVersion: v1
kind: Service
metadata: {name: local}
spec: {type: NodePort, externalTrafficPolicy: Local, selector: {host: c}, ports: [{port: 80, targetPort: http, nodePort: 30081}]}
YAML
declare -A ip
for host in a b c; do
  eventually 60 Running kubus get pod "$host"
  ip[$host]=$(field "$host" status.podIP)
done

# ask POD ADDRESS [PORT]: what the Pod gets from there.
ask() { kubus exec "$1" -- sh -c "printf 'GET /cgi-bin/who HTTP/1.0\r\n\r\n' | nc -w 3 $2 ${3:-8080}"; }
# size POD ADDRESS: the size of a large answer.
size() { kubus exec "$1" -- sh -c "printf 'GET /large HTTP/1.0\r\n\r\n' | nc -w 10 $2 8080 | wc -c"; }
# outside ADDRESS PORT: what a client outside of the cluster gets.
outside() { on router busybox sh -c "printf 'GET /cgi-bin/who HTTP/1.0\r\n\r\n' | busybox nc -w 3 $1 $2"; }

say "Pods see each other's addresses"
for from in a b c; do
  for to in a b c; do
    [[ $from == "$to" ]] || eventually 20 "$to sees ${ip[$from]}" ask "$from" "${ip[$to]}"
  done
done
expect "via 10.77.0.2 dev eth0" on a ip route get "${ip[b]}"
expect "dev vx-" on a ip route get "${ip[c]}"

say "large transfers"
for pair in "a b" "a c" "c b"; do
  read -r from to <<<"$pair"
  expect 20000 size "$from" "${ip[$to]}"
  expect 20000 size "$to" "${ip[$from]}"
done

say "Services and names"
for to in a b; do eventually 90 "$to sees ${ip[c]}" ask c web 80; done
for to in a b c; do eventually 90 "$to sees 10." outside 10.77.0.1 30080; done
eventually 10 "c sees 10.78.0.254" outside 10.78.0.3 30081
! outside 10.77.0.1 30081 2>/dev/null || { say "FAILED: a machine without endpoint answers with policy Local"; exit 1; }

say "policies"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: only-a}
spec:
  podSelector: {matchLabels: {host: c}}
  ingress: [{from: [{podSelector: {matchLabels: {host: a}}}]}]
YAML
eventually_gone 20 ask b "${ip[c]}"
expect "c sees ${ip[a]}" ask a "${ip[c]}"
if [[ -x /usr/sbin/haproxy ]]; then
  say "an Ingress has all addresses, and a policy admits it from every machine or from none"
  kubus apply -f - >/dev/null <<<'{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: c}, spec: {defaultBackend: {service: {name: local, port: {number: 80}}}}}'
  machines=(10.77.0.1 10.77.0.2 10.78.0.3)
  listed() { kubus get ingress c -o json | sed -n 's/.*"ip": "\(.*\)"/\1/p' | xargs; }
  eventually 30 "${machines[*]}" listed
  through() { on router curl -sS -m "$2" --noproxy '*' "http://$1/cgi-bin/who"; }
  for machine in "${machines[@]}"; do refuse "timed out" through "$machine" 1; done
  kubus patch networkpolicy only-a -p '{"spec":{"ingress":[{"from":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}}}]}]}}' >/dev/null
  for machine in "${machines[@]}"; do eventually 20 "c sees" through "$machine" 3; done
  kubus delete ingress c >/dev/null
fi
kubus delete networkpolicy only-a >/dev/null
eventually 20 "c sees ${ip[b]}" ask b "${ip[c]}"

say "a cut cable"
cut_cable c eth0 far
eventually_gone 20 ask a "${ip[c]}"
expect "b sees ${ip[a]}" ask a "${ip[b]}"
plug_cable c eth0 far
eventually 30 "c sees ${ip[a]}" ask a "${ip[c]}"

say "packets flow without the agent, and it repairs routes"
KUBUS_STATE=$work/b
agent=$(pid_of network)
kill -STOP "$agent"
on b ip route delete "${ip[c]%.*}.0/24"
eventually_gone 10 ask b "${ip[c]}"
expect "a sees ${ip[b]}" ask b "${ip[a]}"
kill_component network
KUBUS_STATE=$work/a
eventually 20 "c sees ${ip[b]}" ask b "${ip[c]}"

say "a removed Node"
kubus node remove c --force >/dev/null
no_route() { (lacks "${ip[c]%.*}.0/24" on "$1" ip route); }
for host in a b; do eventually 20 "" no_route "$host"; done
expect "b sees ${ip[a]}" ask a "${ip[b]}"

say "down removes routes and interfaces"
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Node, metadata: {name: d}, status: {addresses: [{type: InternalIP, address: 10.77.0.4}]}}'
eventually 20 "10.250.1.0/24 via 10.77.0.4" on b ip route
on b kubus down --force >/dev/null
lacks "proto 107" on b ip route
lacks " vx-" on b ip link
kubus delete node d >/dev/null
say "ok"
