#!/usr/bin/env bash
# A Pod on containerd: it runs, survives killed components, and leaves nothing behind. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

here=$(cd "$(dirname "$0")" && pwd)
node=e2e-node
kubus up --node "$node" --api-port 0 --bus-port 0 --pod-cidr 10.213.0.0/16 >"$work/up.txt"
expect Ready kubus get nodes
kubus image import "$bin/../images/web.tar" >/dev/null

say "a Pod runs and serves"
PATH=$bin:$PATH
kubus apply -f "$here/../../compose/examples/web.yaml" >/dev/null
"$here/../../compose/examples/wait-running" web 30 >/dev/null
pod_field() { kubus get pod web -o json | sed -n "s/.*\"$1\": \"\{0,1\}\([^\",]*\).*/\1/p" | head -n 1; }
address=$(pod_field podIP)
page() { printf 'GET / HTTP/1.0\r\n\r\n' | busybox nc -w 5 "$address" 8080; }
serves() { [[ $(page) == *"hello from Kubus"* ]]; }
eventually 30 "hello from Kubus" page
container=$(pod_field containerID)
[[ -n $container ]] || { say "FAILED: no container id"; exit 1; }

say "all components are killed; the container is adopted, not restarted"
for component in kubelet containerd store nats-server; do
  kill_component "$component"
  serves || { say "FAILED: the Pod does not serve after $component was killed"; exit 1; }
done
supervisor=$(sed -n 's/^{"pid":\([0-9]*\),.*/\1/p' "$KUBUS_STATE/run/status.json")
kill -9 "$supervisor"
eventually_gone 20 is_running "$KUBUS_STATE"
serves || { say "FAILED: the Pod does not serve without its supervisor"; exit 1; }
expect ready kubus up
# This write comes after all earlier ones, so the kubelet has received them when it acts on this one.
printf 'apiVersion: v1\nkind: Pod\nmetadata:\n  name: later\nspec:\n  restartPolicy: Never\n  containers:\n  - name: c\n    image: kubus.local/web:1\n    imagePullPolicy: Never\n    command: ["/bin/sh", "-c", "exit 3"]\n' | kubus apply -f - >/dev/null
for _ in $(seq 300); do
  [[ $(kubus get pod later -o json) == *'"phase": "Failed"'* ]] && break
  pause 0.1
done
expect '"exitCode": 3' kubus get pod later -o json
[[ $(pod_field containerID) == "$container" ]] || { say "FAILED: the container was replaced"; exit 1; }
[[ $(pod_field restartCount) == 0 ]] || { say "FAILED: the container was restarted"; exit 1; }
serves || { say "FAILED: the Pod does not serve any more"; exit 1; }

say "the status explains why a Pod can't run"
printf 'apiVersion: v1\nkind: Pod\nmetadata:\n  name: missing\nspec:\n  containers:\n  - name: c\n    image: kubus.local/nothing:1\n    imagePullPolicy: Never\n' | kubus apply -f - >/dev/null
for _ in $(seq 100); do
  [[ $(kubus get pod missing) == *ErrImageNeverPull* ]] && break
  pause 0.1
done
expect ErrImageNeverPull kubus get pod missing

say "deleted Pods disappear"
kubus delete pod web --grace-period 1 >/dev/null
refuse "not found" kubus get pod web
expect deleted kubus delete pod missing later

say "doctor reports a status that a policy keeps stale"
cat >"$work/deny.yaml" <<YAML
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: deny}, spec: {validations: [{expression: "false"}],
 matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods/status]}]}}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: deny}, spec: {policyName: deny, validationActions: [Deny]}}
YAML
doctor() { kubus doctor || true; }
kubus apply -f "$work/deny.yaml" -f "$here/../../compose/examples/web.yaml" >/dev/null
eventually 30 "kubelet can't write the status of pods" doctor
kubus delete -f "$work/deny.yaml" >/dev/null
eventually 60 "ok       answers" doctor

say "down leaves nothing behind"
kubus down --force >/dev/null
leftovers=$(grep -cF "$KUBUS_STATE/" /proc/self/mounts || true)
[[ $leftovers == 0 ]] || { say "FAILED: mounts are left"; grep -F "$KUBUS_STATE/" /proc/self/mounts; exit 1; }
printf '%s' "$KUBUS_STATE" >"$work/pattern" # not on a command line: grep would find itself
left=$(grep -lsF -f "$work/pattern" /proc/[0-9]*/cmdline || true)
[[ -z $left ]] || { say "FAILED: processes are left: $left"; exit 1; }
say "ok"
