#!/usr/bin/env bash
# The programs in compose/examples: each follows a lane while the store is killed, and resumes; a controller and an admission subscriber
# work; failed Pods reach a webhook that starts late. Skipped unless node, npm, python3 with venv, go and their packages are
# available.
for tool in npm node python3 go; do command -v "$tool" >/dev/null || exit 77; done
source "$(dirname "$0")/lib.sh"
here=$(cd "$(dirname "$0")" && pwd)
examples=$here/../../compose/examples
children=()
stop_all() {
  local rc=$?
  set +e
  for pid in "${children[@]}"; do kill "$pid" 2>/dev/null; done
  ((rc == 0 || rc == 77)) || tail -n 15 "$work"/*.err
  (exit "$rc")
  cleanup
}
trap stop_all EXIT

# Installs the libraries in parallel, in a copy of the tree. An unreachable registry isn't a failure.
tar -C "$here/../.." --exclude={node_modules,dist,.venv,bin} -c compose/examples bus/clients | tar -C "$work" -x
ln -s "$work"/compose/examples/{node,python,go} "$work/"
mkdir "$work/go/calls"
cp "$here/client_calls/main.go" "$work/go/calls"
cp "$here/client_calls/calls.js" "$work/node"
prepare_node() { cd -P "$work/node" && npm ci --silent --no-audit --no-fund --prefer-offline; }
prepare_python() {
  "$here/client_drivers/python/install" "$work/installed"
}
prepare_go() { cd -P "$work/go" && go mod download; }
for language in node python go; do
  (prepare_$language) >"$work/$language.err" 2>&1 &
  children+=($!)
done
for pid in "${children[@]}"; do
  wait "$pid" || { say "skipped: packages cannot be had"; tail -n 5 "$work"/*.err; exit 77; }
done
children=()
(cd -P "$work/go" && go build -o bin/ ./...)

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
credentials=$KUBUS_STATE/credentials/admin.json
# These functions exec the program, so they must run in a subshell or in the background.
in_node() { cd "$work/node" && exec node "$@"; }
in_python() { cd "$work/python" && exec "$work/installed/venv/bin/python" "$@"; }
follow_node() { in_node subscribe.js "$@"; }
follow_python() { in_python subscribe.py "$@"; }
follow_go() { exec "$work/go/bin/subscribe" "$@"; }
create() { printf 'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: %s\n' "$1" | kubus apply -f - >/dev/null; }
# once FILE NAMES…: each name is in the file exactly once.
once() {
  local file=$1
  shift
  for name in "$@"; do
    [[ $(grep -c "default/$name\b" "$file") == 1 ]] || { say "FAILED: $name is not exactly once in $file"; cat "$file"; exit 1; }
  done
}
# start NAME COMMAND…: runs it in the background, with its output in NAME.out.
start() {
  local name=$1
  shift
  "$@" >>"$work/$name.out" 2>>"$work/$name.err" &
  children+=($!)
}

say "follows a lane while the store is killed, and resumes"
rests
last=$(kubus events -o line | tail -n 1 | awk '{print $1}')
readers=()
for language in node python go; do
  start "$language" "follow_$language" --credentials "$credentials" --lane configmaps --state "$work/$language.position" \
    --after "$last" --once 5
  readers+=($!)
done
for n in 1 2 3; do create "a-$n"; done
kill_component store
for n in 4 5; do create "a-$n"; done
for reader in "${readers[@]}"; do wait "$reader"; done
for n in 6 7; do create "a-$n"; done
for language in node python go; do
  once "$work/$language.out" a-1 a-2 a-3 a-4 a-5
  ("follow_$language" --credentials "$credentials" --lane configmaps --state "$work/$language.position" --once 2) \
    >"$work/$language.out" 2>>"$work/$language.err"
  once "$work/$language.out" a-6 a-7
done

say "the Python library's calls and types"
expect created kubus apply -f "$here/client_calls/definition.yaml"
(in_python -P "$here/client_python.py" "$bin/kubus" "$credentials" "$work")
if command -v mypy >/dev/null; then
  (cd "$here/../../bus/clients/python" && mypy --strict --cache-dir /dev/null --python-executable "$work/installed/venv/bin/python" \
    kubus "$examples"/python/{admission,controller,subscribe}.py)
fi

say "the calls of the libraries for Go and TypeScript"
expect created kubus user create weak --local --may admission:weak --out "$work/weak.json"
"$work/go/bin/calls" "$credentials" "$work/weak.json"
(in_node calls.js "$credentials" "$work/weak.json")

say "a controller"
checksum() { kubus get configmap "$1" -o json | python3 -c 'import json, sys; print(json.load(sys.stdin)["metadata"].get("annotations", {}).get("example.org/checksum", "none"))'; }
sum_of() { printf '{"k": "%s"}' "$1" | sha256sum | cut -d ' ' -f 1; }
labelled() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: ConfigMap
metadata: {name: $1, labels: {example.org/checksum: wanted}}
data: {k: $2}
YAML
}
labelled early one
start controller in_python controller.py --credentials "$credentials"
eventually 30 "$(sum_of one)" checksum early
labelled late two
eventually 10 "$(sum_of two)" checksum late
labelled late three
eventually 10 "$(sum_of three)" checksum late
kill_component store
kubus label configmap late example.org/checksum- >/dev/null
eventually 30 none checksum late
expect "because of" kubus events configmap late

say "an admission subscriber"
expect created kubus user create images --may admission:images --out "$work/images.json"
start admission in_python admission.py --credentials "$work/images.json" --allow kubus.local/
eventually 30 "ready" cat "$work/admission.err"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: kubus.io/v1
kind: AdmissionSubscriber
metadata: {name: images}
spec: {rules: [{groups: [""], resources: [pods], operations: [CREATE, UPDATE]}]}
YAML
pod() { printf 'apiVersion: v1\nkind: Pod\nmetadata: {name: %s}\nspec: {containers: [{name: c, image: %s}]}\n' "$1" "$2"; }
refuse "container c: images must come from kubus.local/" kubus create -f - < <(pod bad elsewhere.example/web:1)
expect created kubus create -f - < <(pod good kubus.local/web:1)
expect checked kubus get pod good -o yaml
kill_component store
refuse "images must come from kubus.local/" kubus create -f - < <(pod bad elsewhere.example/web:1)
expect deleted kubus delete admissionsubscriber images
expect created kubus create -f - < <(pod bad elsewhere.example/web:1)

say "failed Pods reach a webhook that starts late"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: job}
spec: {restartPolicy: Never, containers: [{name: main, image: job}]}
YAML
# This socket reserves the port without listening on it.
start port python3 -c 'import signal, socket; s = socket.socket(); s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind(("127.0.0.1", 0)); print(s.getsockname()[1], flush=True); signal.pause()'
eventually 30 "" test -s "$work/port.out"
port=$(<"$work/port.out")
start failed in_node failed_pods.js --credentials "$credentials" --url "http://127.0.0.1:$port/" --state "$work/failed.position" \
  --after 1
kubus patch pod job --subresource status --type merge -p '{"status":{"phase":"Failed","reason":"Evicted","containerStatuses":[{"name":"main","image":"job","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":3,"reason":"Error"}}}]}}' >/dev/null
eventually 30 "again in" cat "$work/failed.err"
start sink python3 "$here/http_sink.py" "$port" "$work/told"
eventually 20 '"exitCode":3' cat "$work/told"
expect '"pod":"default/job"' cat "$work/told"
say "ok"
