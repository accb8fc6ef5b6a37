#!/usr/bin/env bash
# `kubus releases` after `kubus apply`, kubectl and Helm, for people with the roles `edit` and `view`.
command -v helm >/dev/null && command -v kubectl >/dev/null || exit 77
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"
unset GITHUB_SHA CI_COMMIT_SHA KUBUS_COMMIT
kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
kubus user create ann --role edit -n shop --create-namespace --kubeconfig "$work/ann.yaml" >/dev/null
kubus user create vic --role view -n shop --kubeconfig "$work/vic.yaml" >/dev/null
as() { env -u KUBUS_STATE HOME="$work" KUBECONFIG="$work/$1.yaml" "${@:2}"; }
ann() { as ann "$bin/kubus" "$@"; }
vic() { as vic "$bin/kubus" "$@"; }
# shown READER FILTER [ARGUMENT…]: prints that part of each release, newest first.
shown() { "$1" releases -o json "${@:3}" | jq -r "[.items[] | $2] | join(\" \")"; }
newest() { shown ann "$1" --limit 1; }
# app NAME VERSION [MORE OF THE POD'S SPEC]
app() {
  cat <<END
{apiVersion: v1, kind: Secret, metadata: {name: $1}, stringData: {word: "horse-$2"}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: $1}, spec: {selector: {matchLabels: {app: $1}}, template: {
  metadata: {labels: {app: $1}}, spec: {${3:-} containers: [{name: c, image: "kubus.local/web:$2"}]}}}}
---
END
}
commit() { git add . && git -c user.name=ann -c user.email=ann@example.com commit -qm next --allow-empty && git rev-parse HEAD; }
git init -q "$work/shop"
cd "$work/shop"

say "an apply has its commit, and an unchanged one is no release"
app web 1 >web.yaml
first=$(commit)
ann apply -f web.yaml >/dev/null
eventually 20 RolledOut newest .outcome
commit >/dev/null
lacks configured ann apply -f web.yaml
equal "$first false ann kubus web" shown vic '.commit, .dirty, .author, .tool, .applications[].name'
expect "commit ${first:0:7}" vic why deployment/web
expect secret/web ann releases "${first:0:7}"
lacks secret/web vic releases "${first:0:7}"
lacks horse ann releases -o json

say "an undo by commit, and the undo of that undo"
app web 2 >web.yaml
second=$(commit)
ann apply -f web.yaml --guard 1s >/dev/null
expect "kubus.local/web:1 → kubus.local/web:2" vic releases "$second"
refuse "nothing was undone" vic undo --release "$second" --yes
ann undo --release "${second:0:7}" --yes >/dev/null
equal Undone shown vic .outcome "$second"
refuse "it was undone at" ann undo --release "$second"
entry() { sed -n "s/^ *$1: //p" "$work/ann.yaml" | tr -d '"'; }
entry certificate-authority-data | base64 -d >../ca.crt
expect undoneAt curl -sS --noproxy '*' --cacert ../ca.crt -H "Authorization: Bearer $(entry token)" \
  "$(entry server)/history/v1/undo" --json "{\"revision\": $(newest .undo)}"
equal Kept shown vic .outcome "$second"

say "a revert is part of its release, and outlasts the Guard"
app web 3 'nodeSelector: {disk: none},' >web.yaml
refuse reverted ann apply -f web.yaml --guard 30s --confirm 1s
as ann kubectl delete guards --all >/dev/null
equal "Reverted true" newest '.outcome, .dirty'
equal "Reverted Kept" shown vic .outcome "$second"
refuse "several releases" ann undo --release "$second"

say "kubectl, a pipeline, and pages"
as ann kubectl apply --server-side --force-conflicts -f web.yaml >/dev/null
eventually 60 "kubectl Failed 2" newest '.tool, .outcome, (.changes | length)'
app web 4 | GITHUB_SHA=1234567 ann apply --force-conflicts -f - >/dev/null
equal 1234567 shown ann .commit 1234567
equal Failed shown ann .outcome --limit 1 --until "$(ann releases --limit 1 -o json | jq .next)"
equal "kubus kubectl kubus undo undo kubus kubus" shown kubus .tool -n shop

say "Helm's hooks are part of its releases, also for a reader without its records"
mkdir -p chart/templates
echo '{apiVersion: v2, name: blog, version: 1.0.0}' >chart/Chart.yaml
# upgrade VERSION EXIT_CODE
upgrade() {
  app blog "$1" >chart/templates/app.yaml
  echo "{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, annotations: {helm.sh/hook: 'pre-install,pre-upgrade',
    helm.sh/hook-delete-policy: 'before-hook-creation,hook-succeeded'}}, spec: {backoffLimit: 0, template: {metadata: {annotations:
    {kubus.io/fake-exit: $2 after 1s}}, spec: {restartPolicy: Never, containers: [{name: c, image: 'kubus.local/web:$1'}]}}}}" >chart/templates/job.yaml
  as ann helm upgrade --install blog chart --wait --history-max 2
}
before=$(newest .lastRevision)
expect deployed upgrade 1 0
refuse failed upgrade 2 1
expect "Release $(newest .revision) started this Job" ann why job/migrate
expect deployed upgrade 3 0
refuse "helm rollback blog" ann undo --release "$(newest .revision)"
as ann helm uninstall blog >/dev/null
for reader in ann vic; do
  equal "Applied RolledOut JobFailed RolledOut" shown "$reader" .outcome --since "$before"
  equal "Done Failed Done" shown "$reader" '.changes[] | select(.role == "job") | .state'
done
equal "3 3 2 1" shown ann .helmRevision --application blog

say "HTTPS, an export, and bad input"
equal "$(vic releases -o json | jq -c .items)" jq -c .items <(as vic kubectl get --raw '/history/v1/releases?namespace=shop')
kubus export "$work/history" >/dev/null 2>&1
equal "$(shown kubus .outcome)" shown kubus .outcome --file "$work/history"
refuse cannot vic releases -n default
refuse "is no release" ann releases main
refuse "is not part of a release" ann releases 2
refuse "no recent release" ann undo --release abcdef0
refuse "name only the release" ann undo last --release 5
KUBUS_COMMIT=main refuse "KUBUS_COMMIT must be" ann apply -f web.yaml
