#!/usr/bin/env bash
# `kubus check` around Helm and as its hook, on a real node, by users of one namespace over HTTPS. Needs root.
[[ $EUID == 0 ]] && command -v helm >/dev/null && command -v kubectl >/dev/null || exit 77
examples=$(cd "$(dirname "$0")/../../compose/examples" && pwd)
source "$(dirname "$0")/lib.sh"

start_node
kubus image import "$bin/../images/web.tar" >/dev/null
expect kubus.local/cli:1 kubus image import --cli
for ns in shop other; do kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $ns}}"; done
kubus user create ann --role admin -n shop --kubeconfig "$work/ann" >/dev/null
kubus user create vic --role view -n shop --kubeconfig "$work/vic" >/dev/null
cd "$work"
export HOME=$work KUBECONFIG=$work/ann
mkdir -p chart/templates
echo '{apiVersion: v2, name: shop, version: 1.0.0}' >chart/Chart.yaml
cat >chart/templates/web.yaml <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: web
          image: kubus.local/web:1
          command: [sleep, "1000"]
          env: [{name: VERSION, value: "{{ .Values.version }}"}]
          # The chart has no such ConfigMap.
          envFrom: [{configMapRef: {name: settings, optional: {{ ne .Values.version "bad" }} }}]
YAML
# ends CODE TEXT ARGUMENT…: `kubus check` by the user of KUBECONFIG has that exit code, and prints the text.
ends() {
  local code=0
  KUBUS_STATE='' "$bin/kubus" check "${@:3}" >out 2>&1 || code=$?
  ((code == $1)) || { say "FAILED: check ${*:3} ended with $code: $(<out)"; exit 1; }
  expect "$2" cat out
}
upgrade=(helm upgrade --install shop chart -n shop)
version() { kubus get deployment web -n shop -o 'jsonpath={.spec.template.spec.containers[0].env[0].value}'; }

say "A good release, and one that changes only Helm's records"
ends 0 "good: the rollouts have finished" --for 1s -- "${upgrade[@]}" --set version=one
expect "ann changed deployment/web" cat out
expect "STATUS: deployed" cat out
ends 5 "unchanged: ann changed nothing in shop" --for 1m -- "${upgrade[@]}" --set version=one
ends 0 unchanged: --for 1m --allow unchanged -- true

say "A failed command isn't a bad change, whatever its exit code"
ends 4 "it ended with the exit code 3" --for 1m -- sh -c 'exit 3'
ends 4 "can't run" --for 1m -- ./absent
ends 4 "it has left no harm" --for 1m -- sh -c "${upgrade[*]} --set version=two; exit 3"
ends 2 "either a command" --for 1m
ends 1 forbidden --for 1m -n other -- touch started
[[ ! -e started ]]

say "A signal reaches the command, and the check waits for it"
mkfifo ready
"$bin/kubus" check --for 1m -- bash -c 'trap "echo cleaned; kill \$!; exit" TERM; sleep 100 & echo >ready; wait' >out 2>&1 &
read -r <ready
kill $!
if wait $!; then exit 1; fi
expect cleaned cat out
expect interrupted cat out
# An answer of the cluster arrives during this cleanup, when its caller has already returned. A sanitizer sees it if it is delivered.
# shellcheck disable=SC2016 # the inner shell expands them
ends 1 cleaned --for 1m -- bash -c 'trap "sleep 0.3; echo cleaned; kill \$!; exit" TERM; sleep 100 & kill $PPID; wait'

say "Changes in another namespace alone prove nothing"
KUBECONFIG=$KUBUS_STATE/kubeconfig ends 1 "not checked: the changes in other" --for 1m -n shop -- kubectl create configmap c -n other

say "A bad release, for which Helm would wait"
since=$(kubus get deployment web -n shop -o 'jsonpath={.metadata.resourceVersion}')
ends 3 "bad: deployment/web got the Problem ConfigMissing" --for 5m -- "${upgrade[@]}" --set version=bad --wait
expect "stopping the command" cat out
expect "ann changed deployment/web" grep cause out
equal bad version

say "A user who may only read gets the same verdict"
KUBECONFIG=$work/vic ends 5 "--by takes the changes of ann" --for 1m --since "$since"
KUBECONFIG=$work/vic ends 3 '"result": "bad"' --for 1m --since "$since" --by ann --release shop -o json
KUBECONFIG=$work/vic ends 5 "changed nothing of blog" --for 1m --since "$since" --by ann --release blog
helm rollback shop -n shop >/dev/null
equal two version

say "A release that somebody has replaced isn't good"
ends 1 "admin has changed deployment/web again" --for 1m -n shop -- sh -c "${upgrade[*]} --set version=three &&
  KUBUS_STATE='$KUBUS_STATE' '$bin/kubus' set image deployment/web -n shop web=kubus.local/web:2"
helm uninstall shop -n shop >/dev/null

say "As a hook, the check fails a bad upgrade"
cp "$examples/check-helm.yaml" chart/templates
"${upgrade[@]}" --set version=one --wait >/dev/null
"${upgrade[@]}" --set version=two --set checkFor=1s >/dev/null
expect "good: the rollouts have finished" kubus logs job/shop-check -n shop
refuse shop-check "${upgrade[@]}" --set version=bad
expect "bad: deployment/web got the Problem ConfigMissing" kubus logs job/shop-check -n shop
helm rollback shop -n shop --wait >/dev/null

say "After Helm's own rollback, no second one must follow"
ends 4 command-failed: --for 1m -- "${upgrade[@]}" --set version=bad --rollback-on-failure --timeout 3s
equal two version
helm uninstall shop -n shop >/dev/null
