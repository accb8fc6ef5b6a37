#!/usr/bin/env bash
# An application as people write it: names, a claim, a StatefulSet. Votes reach the database and outlive its Pod, and no request fails while the page's
# Pods are replaced. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
example=$(cd "$(dirname "$0")/../../compose/examples/vote" && pwd)

say "images from Debian packages"
KUBUS_BIN=$bin "$example/images" "$work/images"
start_node --ingress on --ingress-http-port 0 --ingress-https-port 0
host=$(kubus get nodes -o json | sed -n 's/.*"address": "\([0-9.]*\)".*/\1/p' | head -n 1)
kubus image import "$work"/images/*.tar >/dev/null
rm -r "$work/images"

say "the application starts"
kubus apply -f "$example/vote.yaml" >/dev/null
expect "successfully rolled out" kubus rollout status deployment/vote --timeout 120
eventually 60 '"phase": "Bound"' kubus get pvc data-postgres-0 -o json
address=$(kubus get service vote -o json | sed -n 's/.*"clusterIP": "\([^"]*\)".*/\1/p' | head -n 1)
ask() { curl -sS --max-time 10 "$@"; }
vote() { ask -o /dev/null -w '%{http_code}\n' -d "choice=$1" "http://$address/"; }
eventually 60 '"Tea": 0' ask "http://$address/results"

say "votes are counted"
for choice in Tea Coffee Tea; do expect 303 vote "$choice"; done
expect 400 vote Beer
eventually 20 '{"Tea": 2, "Coffee": 1}' ask "http://$address/results"

say "no request fails while the page's Pods are replaced"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: vote}
spec:
  tls: [{hosts: [vote.example]}]
  rules: [{host: vote.example, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: vote, port: {number: 80}}}}]}}]
YAML
https=$(sed -n 's/.*"ingressHTTPSPort":\([0-9]*\).*/\1/p' "$KUBUS_STATE/config.json")
eventually 20 '"Tea": 2' ask -k --resolve "vote.example:$https:$host" "https://vote.example:$https/results"
coproc load { "$(dirname "$0")/http_load.py" "https://$host:$https/" 2 vote.example; }
# shellcheck disable=SC2154 # set by coproc
load_in=${load[1]} load_pid=$load_PID
exec {load_out}<&"${load[0]}" # bash closes the original when the process ends
for _ in 1 2 3; do
  kubus rollout restart deployment/vote >/dev/null
  expect "successfully rolled out" kubus rollout status deployment/vote --timeout 120
done
for pod in $(kubus get pods -l app=vote | sed -n 's/ .*Running.*//p'); do
  kubus delete pod "$pod" >/dev/null
  expect "successfully rolled out" kubus rollout status deployment/vote --timeout 120
done
exec {load_in}>&-
read -r verdict <&"$load_out"
wait "$load_pid"
say "load: $verdict"
grep -q ", 0 failed$" <<<"$verdict" || { say "FAILED: requests failed"; exit 1; }

say "the votes outlive the database's Pod"
before=$(field postgres-0 metadata.uid)
kubus delete pod postgres-0 >/dev/null
eventually 60 '"Ready"' kubus get pod postgres-0 -o json
eventually 60 '{"Tea": 2, "Coffee": 1}' ask "http://$address/results"
[[ $(field postgres-0 metadata.uid) != "$before" ]] || { say "FAILED: it is still the same Pod"; exit 1; }
expect 303 vote Coffee
eventually 20 '{"Tea": 2, "Coffee": 2}' ask "http://$address/results"

say "the same from its Compose file"
kubus delete -f "$example/vote.yaml" >/dev/null
PORT=$(python3 -c 'import socket; s = socket.socket(); s.bind(("", 0)); print(s.getsockname()[1])')
export PORT
expect "deployment.apps/worker created" kubus compose up -f "$example/compose.yaml" --timeout 120
expect 1/1 kubus compose ps -f "$example/compose.yaml"
address=$host:$PORT
eventually 60 '"Tea": 0' ask "http://$address/results"
expect 303 vote Tea
eventually 20 '{"Tea": 1, "Coffee": 0}' ask "http://$address/results"
expect "postgres | " kubus compose logs -f "$example/compose.yaml" postgres
kubus compose down -f "$example/compose.yaml" >/dev/null
expect data kubus get pvc -n vote
kubus compose down -f "$example/compose.yaml" --volumes >/dev/null
eventually 20 gone sh -c "kubus get namespaces vote >/dev/null 2>&1 || echo gone"
say "passed"
