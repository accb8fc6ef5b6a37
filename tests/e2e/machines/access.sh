#!/usr/bin/env bash
# A node's credentials in wrong hands: every subject, verb and kind that they don't cover is refused.
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
((EUID == 0)) || exit 77

make_lab
make_network lan
make_host a
make_host b
connect a eth0 lan 10.77.0.1/24
connect b eth0 lan 10.77.0.2/24
on a kubus up --address 10.77.0.1 --ingress on --schedulable >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" --ingress on >/dev/null
on a kubus image import "$bin/../images/web.tar" >/dev/null
on a kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Secret
metadata: {name: secret}
stringData: {password: hidden}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: data}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /data}}
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  nodeName: a
  containers:
  - {name: web, image: "kubus.local/web:1", imagePullPolicy: Never, env: [{name: P, valueFrom: {secretKeyRef: {name: secret, key: password}}}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 0
  selector: {matchLabels: {a: b}}
  template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}
YAML
eventually 60 Running on a kubus get pod web

say "requests"
mapfile -t agents < <(ls "$work"/b/credentials/*:b.json)
((${#agents[@]} >= 4)) || { say "FAILED: only ${#agents[@]} agents"; exit 1; }
cp "$work/a/credentials/admin.json" "$work/admin.json"
on a "${ACCESS_PROBE:?}" "$work/admin.json" b "${agents[@]}"

say "subjects"
credentials=$work/b/credentials/kubelet:b.json
for subject in '>' 'kubus.>' 'kubus.default.event.>' 'kubus.default.node.a.>' 'kubus.default.head.>' 'kubus.default.api.>' \
  'kubus.default.reply.admin.>' 'kubus.default.reply.kubelet:a.>' 'kubus.default.heartbeat.>' 'kubus.default.stats.kubelet.a' '_INBOX.>' '$SYS.>' \
  'kubus.default.member.>' 'kubus.default.member.status.*' kubus.default.machine.keys kubus.default.machine.status 'kubus.default.machine.rotation.*'; do
  answer=$(nsenter --net="$lab/b.net" python3 "$(dirname "$0")/../nats.py" "$credentials" --try "$subject")
  grep -q "Permissions Violation" <<<"$answer" || { say "FAILED: subscribed to $subject: $answer"; exit 1; }
done
for subject in kubus.default.event._.pods.default.web kubus.default.api.admin.get._.secrets kubus.default.api.kubelet:a.get._.pods \
  kubus.default.api.proxy:b.get._.services kubus.default.reply.admin.x kubus.default.heartbeat.node.a kubus.default.node.a.run kubus.default.head._.pods \
  kubus.default.leader kubus.default.member.command kubus.default.member.inbox.a.log kubus.default.machine.list kubus.default.machine.keys \
  kubus.default.machine.rotation.{request,answer}; do
  answer=$(nsenter --net="$lab/b.net" python3 "$(dirname "$0")/../nats.py" "$credentials" --publish "$subject" x)
  grep -q "Permissions Violation" <<<"$answer" || { say "FAILED: published to $subject: $answer"; exit 1; }
done

say "without TLS"
refuse "closed without an answer" nsenter --net="$lab/b.net" python3 - "$credentials" <<'PY'
import json, socket, sys
host, port = json.load(open(sys.argv[1]))["servers"][0][6:].split(":")
s = socket.create_connection((host, int(port)), timeout=30)
user = {key: json.load(open(sys.argv[1]))[name] for key, name in (("user", "user"), ("pass", "password"))}
s.sendall(b"CONNECT " + json.dumps(user).encode() + b"\r\nPING\r\n")
try:
    for line in s.makefile("rb"):
        if line.startswith(b"PONG"):
            sys.exit(0)
except ConnectionResetError:
    pass
sys.exit("closed without an answer")
PY
say "ok"
