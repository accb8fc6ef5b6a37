#!/usr/bin/env bash
# A standing guard beside the real controllers of Flux and Argo CD. Needs root, and the programs of `tests/tools kubectl gitops` on PATH.
# usage: tests/e2e/isolated tests/e2e/gitops.sh [flux] [argocd]
[[ $EUID == 0 ]] || exit 77
for program in kubectl source-controller kustomize-controller argocd redis-server git busybox jq; do
  command -v $program >/dev/null || { echo "skipped: $program isn't installed" && exit 77; }
done
source "$(dirname "$0")/lib.sh"
tools=$(realpath "$(dirname "$0")")/gitops_tools
(($#)) || set -- flux argocd

# Each tool has a namespace of its own, with a site at TOOL.test.
gitops() { "$tools" "$work/gitops" "$1" "shop-$tool" "${2:-$tool}"; }
ann() { kubus "$@" -n "shop-$tool" --kubeconfig "$work/ann-$tool"; }
visit() { curl -fsS --max-time 3 -H "Host: $tool.test" http://127.0.0.1/index.html; }
deployed() { kubus get deployment web -n "shop-$tool" -o 'jsonpath={.spec.template.spec.containers[0].env[*].value}'; }
generation() { kubus get deployment web -n "shop-$tool" -o 'jsonpath={.metadata.generation}'; }
# release COMMIT: prints its line of the releases, or else all of them.
release() { ann releases | grep -F "${1:0:7}" || { ann releases && false; }; }
reverts() { ann get guards -o json | jq -r '[.items[] | select(.spec.release.revisions and .status.state == "Reverted")] | "\(length) reverted"'; }
# attempt: prints something that changes each time the tool tries to apply its commit.
attempt() {
  if [[ $tool == flux ]]; then
    grep -F "\"name\":\"shop-$tool\"" "$work/gitops/kustomize-controller.log" | grep -c "Reconciliation failed"
  else
    gitops status | jq -c '.operationState | [.startedAt, .retryCount]'
  fi
}
tried_since() { [[ $(attempt) != "$1" ]] && say "tried again"; }

# commit GREETING PORT: prints the commit. The Service sends requests to 8080, and no probe notices another port.
commit() {
  cat >"$work/manifests.yaml" <<YAML
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
  spec: {terminationGracePeriodSeconds: 3, containers: [{name: web, image: "kubus.local/web:1", imagePullPolicy: Never,
    command: [/bin/sh, -c, 'echo \$GREETING >/tmp/index.html; exec httpd -f -p \$PORT -h /tmp'], lifecycle: {preStop: {sleep: {seconds: 1}}},
    env: [{name: GREETING, value: $1}, {name: PORT, value: "$2"}]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web},
 spec: {rules: [{host: $tool.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
YAML
  gitops commit "$work/manifests.yaml"
}

# is_reverted COMMIT COUNT GREETING: that many Guards have reverted, and the site has that greeting again.
is_reverted() {
  eventually 150 "$2 reverted" reverts
  eventually 30 "$3" visit
  eventually 60 "kubus guard allow" gitops status
  expect reverted gitops status
  eventually 10 "reverted by its guard" release "$1"
}

install_shop() {
  kubus user create "ann-$tool" --role edit -n "shop-$tool" --create-namespace --kubeconfig "$work/ann-$tool" >/dev/null
  # The commits of releases are shown only to those who may read the tool's objects.
  kubectl create clusterrolebinding "ann-$tool" --clusterrole gitops-reader --user "ann-$tool" >/dev/null
  commit first 8080 >/dev/null
  gitops follow >/dev/null
  eventually 120 first visit
  while true; do
    visit &>/dev/null || true
    pause 0.3
  done &
  visitor=$!
}

check_tool() {
  local good bad repair reverted revision author
  say "$tool: installs the site, which is then put under guard"
  install_shop
  ann guard on --for 15s
  ann guard status

  say "$tool: a good commit is kept"
  good=$(commit second 8080)
  eventually 60 second visit
  eventually 60 "kept by its guard" release "$good"

  say "$tool: a bad commit is reverted, and the tool shows the refusal"
  bad=$(commit third 8081)
  is_reverted "$bad" 1 second
  expect "kept by its guard" release "$good"
  read -r revision _ _ _ author _ < <(release "$bad")
  refuse revert ann check --for 1s --since $((revision - 1)) --by "system:$author"

  say "$tool: it stays reverted while the tool tries again"
  reverted=$(generation)
  for _ in 1 2 3; do eventually 60 "tried again" tried_since "$(attempt)"; done
  equal "$reverted" generation
  equal "second 8080" deployed
  equal second visit

  say "$tool: a repairing commit is deployed"
  repair=$(commit third 8080)
  eventually 60 third visit
  eventually 60 "kept by its guard" release "$repair"

  say "$tool: a person allows a reverted commit"
  bad=$(commit fourth 8082)
  is_reverted "$bad" 2 third
  ann guard allow
  eventually 60 "fourth 8082" deployed

  kill "$visitor"
  gitops unfollow >/dev/null
  kubus delete namespace "shop-$tool" >/dev/null
  eventually_gone 60 kubus get namespace "shop-$tool"
}

start_node --ingress on
kubus image import "$bin/../images/web.tar" >/dev/null
export KUBECONFIG=$KUBUS_STATE/kubeconfig
mkdir "$work/gitops"
"$tools" "$work/gitops" serve &>"$KUBUS_STATE/logs/gitops.log" &
servers=$!
eventually 60 ready grep -x ready "$KUBUS_STATE/logs/gitops.log"
# A failed test prints the end of each log there.
ln -s "$work"/gitops/*-controller.log "$KUBUS_STATE/logs"
kubectl create clusterrole gitops-reader --verb get,list,watch --resource kustomizations.kustomize.toolkit.fluxcd.io,applications.argoproj.io >/dev/null
for tool; do check_tool; done
kill "$servers"
