#!/usr/bin/env bash
# Logs, exec and port forwarding with containerd, over encrypted streams between CLI, gateway and kubelet: data arrives complete, exit
# codes are passed on, errors are reported, and events aren't delayed. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

kubus up --node e2e-streams --api-port 0 --bus-port 0 --pod-cidr 10.215.0.0/16 >"$work/up.txt"
kubus image import "$bin/../images/web.tar" >/dev/null
pod() { # NAME COMMAND [restartPolicy]
  printf 'apiVersion: v1\nkind: Pod\nmetadata:\n  name: %s\nspec:\n  restartPolicy: %s\n  terminationGracePeriodSeconds: 0\n  containers:\n  - name: c\n    image: kubus.local/web:1\n    imagePullPolicy: Never\n    command: ["/bin/sh", "-c", %s]\n' "$1" "${3:-Always}" "$2"
}
until_says() { # TEXT COMMAND…
  local text=$1
  shift
  for _ in $(seq 300); do
    [[ $("$@" 2>&1) == *"$text"* ]] && return
    pause 0.1
  done
  say "FAILED: $* never says $text but: $("$@" 2>&1)"
  exit 1
}

pod talk '"i=0; while [ $i -lt 50 ]; do echo run $$ line $i; i=$((i+1)); sleep 0.05; done; exit 3"' | kubus apply -f - >/dev/null
pod tool '"httpd -p 8080 -h /www; echo tool is up; while true; do sleep 1; done"' | kubus apply -f - >/dev/null
pod once '"echo all there is"' Never | kubus apply -f - >/dev/null

say "following a log ends with the container; the next run has its own log"
until_says "line 0" kubus logs talk
kubus logs -f talk >"$work/first"
[[ $(tail -n 1 "$work/first") == *"line 49" && $(wc -l <"$work/first") == 50 ]] || { say "FAILED: not all lines: $(cat "$work/first")"; exit 1; }
until_says "line 49" kubus logs --previous talk
until_says '"restartCount": 1' kubus get pod talk -o json
kubus logs -f talk >"$work/second"
[[ $(wc -l <"$work/second") == 50 ]] || { say "FAILED: the second run has $(wc -l <"$work/second") lines"; exit 1; }
kubus logs --tail 2 --previous talk >"$work/tail"
[[ $(wc -l <"$work/tail") == 2 ]] || { say "FAILED: --tail 2 gives $(wc -l <"$work/tail") lines"; exit 1; }
until_says Succeeded kubus get pod once -o json
expect "all there is" kubus logs -f once
refuse "not valid for pod talk" kubus logs -c nope talk
refuse "not found" kubus logs nope

say "exec passes input, output and exit code"
until_says "tool is up" kubus logs tool
kubus label pods once tool group=a >/dev/null
equal $'[pod/once/c] all there is\n[pod/tool/c] tool is up' kubus logs -l group=a --prefix
rc=0
out=$(printf 'to be read' | kubus exec -i tool -- sh -c 'cat; echo; echo apart >&2; exit 7' 2>"$work/err") || rc=$?
[[ $rc == 7 && $out == "to be read" && $(<"$work/err") == apart ]] || { say "FAILED: exec gives $rc, $out, $(<"$work/err")"; exit 1; }
head -c 4000000 /dev/urandom >"$work/big"
kubus exec -i tool -- cat <"$work/big" | cmp - "$work/big"
refuse "not found" kubus exec tool -- no-such-program

say "port forwarding"
kubus exec tool -- sh -c 'echo through a stream >/www/index.html'
# With its path: `kubus` is a function, so `kill` would end the shell that runs it.
"$bin/kubus" port-forward tool :8080 >"$work/ports" &
forward=$!
until_says forwarding cat "$work/ports"
port=$(sed -n 's/.*127.0.0.1:\([0-9]*\) .*/\1/p' "$work/ports")
reach() { printf 'GET / HTTP/1.0\r\n\r\n' | busybox nc -w 5 127.0.0.1 "$port"; }
for _ in 1 2 3; do expect "through a stream" reach; done
kill "$forward"

if command -v kubectl >/dev/null; then
  say "kubectl reaches the Pod through the proxy subresource and over SPDY"
  k=(kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache")
  expect "through a stream" "${k[@]}" get --raw /api/v1/namespaces/default/pods/tool:8080/proxy/
  refuse "refused" "${k[@]}" get --raw /api/v1/namespaces/default/pods/tool:8081/proxy/
  KUBECTL_REMOTE_COMMAND_WEBSOCKETS=false "${k[@]}" exec -i tool -- cat <"$work/big" | cmp - "$work/big"
  KUBECTL_PORT_FORWARD_WEBSOCKETS=false "${k[@]}" port-forward tool :8080 >"$work/spdy" &
  forward=$!
  until_says Forwarding cat "$work/spdy"
  expect "through a stream" curl -sS -m 20 "http://$(grep -om1 '127.0.0.1:[0-9]*' "$work/spdy")/"
  kill "$forward"
fi

say "a client that doesn't read uses bounded memory and delays no event"
"$bin/kubus" exec tool -- sh -c 'while true; do echo flood; done' > >(read -r _; read -rt 5 <> <(:) || true) 2>/dev/null &
slow=$!
for i in 1 2 3 4 5; do
  before=$(date +%s%N)
  printf 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: during-%s\n' "$i" | kubus apply -f - >/dev/null
  (($(date +%s%N) - before < 2000000000)) || { say "FAILED: a write took more than 2 s beside a stream"; exit 1; }
done
kill "$slow" 2>/dev/null || true
rss=$(sed -n 's/VmRSS:[^0-9]*\([0-9]*\).*/\1/p' "/proc/$(pid_of kubelet)/status")
is_sanitized || ((rss < 200000)) || { say "FAILED: the kubelet holds $rss KiB"; exit 1; }

say "clients report a killed kubelet, and the next one serves"
"$bin/kubus" logs -f tool >"$work/broken" 2>"$work/why" &
follower=$!
until_says "tool is up" cat "$work/broken"
kill_component kubelet
rc=0
wait "$follower" || rc=$?
[[ $rc == 1 ]] && grep -q "connection to the node's kubelet" "$work/why" || { say "FAILED: ended with $rc: $(<"$work/why")"; exit 1; }
until_says "tool is up" kubus logs tool
expect "still here" kubus exec tool -- echo still here
kubus down --force >/dev/null
say "ok"
