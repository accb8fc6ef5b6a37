#!/usr/bin/env bash
# Queues of applications: the example sends and receives, messages outlive the servers, credentials open one queue only, and nothing
# remains of a deleted one. Needs root, Go and a nats-server 2.10 or later, which is Debian 13's if this machine has an older one.
[[ $EUID == 0 ]] && command -v go >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/lib.sh"
example=$here/../../compose/examples/queue

version_of() { "$1" --version | sed -n 's/.* v//p'; }
at_least_2_10() { [[ $(printf '2.10\n%s\n' "$(version_of "$1")" | sort -V | sed -n 1p) == 2.10 ]]; }
# Fetches what it needs, then continues in a network of its own.
if (($# == 0)); then
  server=$(helper_path nats-server) cache=${XDG_CACHE_HOME:-$HOME/.cache}/kubus-examples
  at_least_2_10 "$server" || server=$cache/nats/usr/sbin/nats-server
  { { [[ -x $server ]] || "$here/../release/debian13/unpack" nats-server "$cache/nats"; } &&
    (cd "$example/../go" && go list -deps ./queue); } >"$work/fetch.log" 2>&1 ||
    { say "skipped: packages cannot be had"; tail -n 5 "$work/fetch.log"; exit 77; }
  rm -r "$work"
  exec unshare --net "$0" "$server"
fi
server=$1
make_own_network
KUBUS_BIN=$bin "$example/image" "$work/queue.tar"
ready() { kubus get queue "$1" -o json; }

start_node
kubus image import "$work/queue.tar" >/dev/null
kubus apply -f "$example/queue.yaml" >/dev/null
if ! at_least_2_10 "$(helper_path nats-server)"; then
  say "an older server is reported"
  eventually 10 "queues need nats-server 2.10 or later" ready orders
  expect "queues-server FILE" ready orders
fi
refuse "isn't a nats-server" kubus up --restart --queues-server /bin/true
kubus up --restart --queues-server "$server" >/dev/null

say "a Pod receives what another one sends"
eventually 30 '"status": "True"' ready orders
eventually 60 "received order 3" kubus logs kitchen

say "messages outlive the server, and wait for a receiver"
kubus delete pod kitchen >/dev/null
last=$(kubus logs shop | sed -n 's/sent order //p' | tail -n 1)
eventually 10 "sent order $((last + 2))" kubus logs shop
kill_component nats-queues
eventually 20 "sent order $((last + 5))" kubus logs shop
kubus apply -f "$example/queue.yaml" >/dev/null
eventually 60 "received order $((last + 5))" kubus logs kitchen
for ((n = last + 1; n <= last + 5; ++n)); do
  [[ $(kubus logs kitchen | grep -cx "received order $n") == 1 ]] || { say "FAILED: order $n isn't received once"; kubus logs kitchen; exit 1; }
done

say "credentials open one queue only"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: kubus.io/v1
kind: Queue
metadata: {name: other}
spec: {subjects: [orders, other.*], retention: Limits, maxMessages: 10, maxAgeSeconds: 60}
YAML
eventually 10 '"status": "True"' ready other
# credentials QUEUE: those in its Secret, as tests/e2e/nats.py reads them, with the server's own address.
credentials() {
  kubus get secret "$1-queue" -o json | python3 -c 'import base64, json, sys
data = {key: base64.b64decode(value).decode() for key, value in json.load(sys.stdin)["data"].items()}
print(json.dumps({"servers": [sys.argv[1]], "user": data["NATS_USER"], "password": data["NATS_PASSWORD"]}))' "$url"
}
url=nats://$(sed -n 's/^listen: "\(.*\)"/\1/p' "$KUBUS_STATE/queues/nats-server.conf")
for queue in orders other; do credentials "$queue" >"$work/$queue.json"; done
for queue in orders other; do
  python3 "$here/nats.py" "$work/$queue.json" orders >"$work/$queue.out" &
done
eventually 10 "message orders" cat "$work/orders.out"
eventually 10 ready cat "$work/other.out"
! grep message "$work/other.out" || { say "FAILED: a queue's messages reach another one's user"; exit 1; }
expect "Permissions Violation" python3 "$here/nats.py" "$work/other.json" --publish '$JS.API.STREAM.CREATE.more' '{"name":"more"}'

say "a deleted Secret is replaced, with another password"
kubus delete secret other-queue >/dev/null
eventually 10 NATS_PASSWORD kubus get secret other-queue -o json
expect "Authorization Violation" python3 "$here/nats.py" "$work/other.json" other.x
credentials other >"$work/new.json"
ask() { python3 "$here/nats.py" "$work/new.json" --request "$1" "${2:-}"; }
stream() { ask '$JS.API.STREAM.INFO.other'; }
expect '"seq":1' ask other.x text

say "changes reach the stream, or are reported"
kubus patch queue other --type merge -p '{"spec":{"subjects":["other.*","other.x"]}}' >/dev/null
eventually 10 StreamFailed ready other
kubus patch queue other --type merge -p '{"spec":{"subjects":null,"maxMessages":5,"maxAgeSeconds":null}}' >/dev/null
eventually 10 '"max_msgs":5' stream

say "a Secret that a quota refuses is reported; other Secrets aren't read"
kubus apply -f - >/dev/null <<'YAML'
{apiVersion: v1, kind: Namespace, metadata: {name: small}}
---
{apiVersion: v1, kind: Secret, metadata: {name: private, namespace: small}}
---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: one, namespace: small}, spec: {hard: {secrets: "1"}}}
---
{apiVersion: kubus.io/v1, kind: Queue, metadata: {name: orders, namespace: small}}
YAML
eventually 10 SecretFailed kubus get queue orders -n small -o json
refuse "" grep "cannot read" "$KUBUS_STATE/logs/cloud.log"
kubus delete namespace small >/dev/null
eventually_gone 20 kubus get queue orders -n small

say "messages and passwords outlive the loss of the server's accounts"
: >"$KUBUS_STATE/queues/accounts.conf"
rm "$KUBUS_STATE/credentials/queues.json"
kubus up --restart >/dev/null
eventually 10 "Authorization Violation" python3 "$here/nats.py" "$work/other.json" --publish other.x text
eventually 30 '"messages":1,' stream

say "nothing remains of deleted queues"
kubus delete -f "$example/queue.yaml" >/dev/null
kubus delete queue other >/dev/null
eventually_gone 20 kubus get secret orders-queue
eventually_gone 10 grep -q nats-queues "$KUBUS_STATE/run/status.json"
[[ -z $(find "$KUBUS_STATE/queues" -name '*.blk') ]] || { say "FAILED: messages remain"; exit 1; }
say "ok"
