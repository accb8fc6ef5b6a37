#!/usr/bin/env bash
# A machine of the control plane and a node are cut off together, and miss the last change. Prints how long after the cut their watches have it.
# Then a new route must carry the subscriptions of a node, also after the users of the bus have changed.
# CUTS: words such as follower:drop:7 or leader:down:1.5. With `drop` packets are lost, with `down` the link is down; the number is in seconds.
# LATE_MS: the limit. The default leaves room for a busy machine; TCP alone takes 11 s after the default cut. tests/long checks the promised 2 s.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

now_ms() { echo $((${EPOCHREALTIME/[.,]/} / 1000)); }
# set_port HOST ARGUMENT…: changes the machine's port of the switch.
set_port() { nsenter --net="$lab/lan.net" ip link set "$1-eth0" "${@:2}"; }
# arrival COMMAND…: prints the time at which the command first succeeds.
arrival() {
  local until=$((SECONDS + 70))
  until "$@" >/dev/null 2>&1 || ((SECONDS > until)); do pause 0.05; done
  now_ms
}

make_plane
start_plane --name lab
dns=$(as_user get service kube-dns -n kube-system -o 'jsonpath={.spec.clusterIP}')
resolves() { on n busybox nslookup -type=a "$1.default.svc.cluster.local" "$dns"; }
eventually 60 3 sh -c "grep -o tls:// '$work/n/credentials/dns:n.json' | wc -l"
for host in a b c; do
  on $host curl -sN --cacert "$work/pki/ca.crt" --cert "$work/pki/admin.crt" --key "$work/pki/admin.key" \
    "https://127.0.0.1:6443/api/v1/services?watch=1" >"$work/watch-$host" &
  eventually 60 ADDED cat "$work/watch-$host"
done

number=0
for cut in ${CUTS:-follower:drop:14}; do
  IFS=: read -r role kind seconds <<<"$cut"
  name=change-$((++number))
  eventually 60 2 followers a
  eventually 60 Name resolves kubernetes
  host=$(leader a)
  [[ $role == leader ]] || host=$(other "$host")
  [[ $kind == down ]] && off=(down) back=(up) || off=(nomaster) back=(master switch)

  for port in "$host" n; do set_port "$port" "${off[@]}"; done
  on "$(other "$host")" kubus create -f - >/dev/null <<<"{apiVersion: v1, kind: Service, metadata: {name: $name}, spec: {ports: [{port: 80}]}}" &
  written=$!
  pause "$seconds"
  wait $written
  for port in "$host" n; do set_port "$port" "${back[@]}"; done
  ended=$(now_ms)

  arrival resolves "$name" >"$work/resolved" &
  gateway=$(($(arrival grep -F "\"$name\"" "$work/watch-$host") - ended))
  wait $!
  node=$(($(<"$work/resolved") - ended))
  step "$cut: the gateway's watch after $gateway ms, the node's after $node ms"
  ((gateway <= ${LATE_MS:-7000} && node <= ${LATE_MS:-7000})) || late=yes
done
[[ -z ${late:-} ]] || { say "FAILED: a watch was late"; exit 1; }

step "new routes reach a node that has connected since a user of the bus was added"
on n kubus down >/dev/null
on a kubus user create program --may watch:configmaps >/dev/null
for host in a b c; do eventually 60 "" grep -q user:program "$work/$host/bus/nats-server.conf"; done
on n ip route add unreachable 10.77.0.2
on n kubus up >/dev/null
kubelet_from() { as_user --server "https://$1:6443" get --raw '/metrics?component=kubelet&node=n' >/dev/null; }
eventually 60 "" kubelet_from 10.77.0.2
KUBUS_STATE=$work/b kill_component nats-server
eventually 30 "" kubelet_from 10.77.0.2
step "ok"
