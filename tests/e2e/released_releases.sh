#!/usr/bin/env bash
# `compose up --guard` works with this CLI and a cluster of 0.4.0, and with the CLI of 0.4.0 and this cluster. Needs root.
# usage: KUBUS_BIN=… isolated released_releases.sh BIN     where BIN has the programs of 5827a5c6
old=${1:?"usage: $0 BIN"}
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"
"$old/kubus" up >/dev/null
"$old/kubus" image import "$bin/../images/web.tar" >/dev/null
"$old/kubus" user create ann --role edit -n team --create-namespace --kubeconfig "$work/ann.yaml" >/dev/null
# up BIN VERSION COMMAND: prints the output and the exit code.
up() { env -u KUBUS_STATE KUBECONFIG="$work/ann.yaml" VERSION="$2" THEN="$3" "$1/kubus" compose up --guard 5s 2>&1 && echo "exit 0" || echo "exit $?"; }
version() { kubus get deployment web -n team -o 'jsonpath={.spec.template.spec.containers[0].workingDir}'; }
mkdir "$work/notes"
cd "$work/notes"
cat >compose.yaml <<'YAML'
x-base: &base {image: kubus.local/web:1, stop_grace_period: 1s, init: true, working_dir: /$VERSION}
services:
  migrate: {<<: *base, command: [-c, 'true']}
  web:
    <<: *base
    command: [-c, '$THEN; exec httpd -f -p 8000']
    restart: always
    depends_on: {migrate: {condition: service_completed_successfully}}
YAML
# keeps_and_reverts BIN VERSION
keeps_and_reverts() {
  up "$1" "$2" true >out
  expect "exit 0" cat out
  expect "exit 3" up "$1" broken "exit 1"
  equal "/$2" version
}

say "this CLI runs the steps itself in a cluster of 0.4.0"
keeps_and_reverts "$bin" one
expect "keep this command running" cat out
refuse "kubus upgrade" kubus guard on -n team

say "the CLI of 0.4.0 works after the upgrade"
kubus up --restart >/dev/null
keeps_and_reverts "$old" two

say "the upgraded cluster runs the steps"
keeps_and_reverts "$bin" three
lacks "keep this command running" cat out
expect Completed kubus get releases -n team
