#!/usr/bin/env bash
# The cluster runs a `compose up` to its end, for a person with the role `edit` whose laptop closes. Needs root and btrfs.
web=${KUBUS_BIN:?}/../images/web.tar
[[ $EUID == 0 && -e $web ]] && command -v mkfs.btrfs >/dev/null || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"
make_own_network
start_node --name runs --pool 1Gi
kubus image import "$web" >/dev/null
kubus user create ann --role edit -n team --create-namespace --kubeconfig "$work/ann.yaml" >/dev/null
as_ann=(env -u KUBUS_STATE KUBECONFIG="$work/ann.yaml" "$bin/kubus")
ann() { "${as_ann[@]}" "$@"; }
# begin ROW [OPTION…]: starts an `up` whose output goes to the file ROW, and sets `client`.
begin() {
  ROW=$1 env --default-signal=INT "${as_ann[@]}" compose up --timeout 90 "${@:2}" &>"$1" &
  client=$!
}
in_db() { ann compose exec -T db sh -c "$1" </dev/null; }
rows() { in_db 'cat /data/rows' | xargs; }
version() { ann get deployment web -n team -o 'jsonpath={.spec.template.spec.containers[0].workingDir}'; }
# last PATH: a field of the latest Release.
last() { ann get releases -n team -o json | jq -r ".items | max_by(.status.submittedAt) | $1"; }
mkdir "$work/notes"
cd "$work/notes"
# The database answers a migration only when /data/ROW exists.
cat >compose.yaml <<'YAML'
x-base: &base {image: kubus.local/web:1, stop_grace_period: 1s, init: true}
services:
  db:
    <<: *base
    command: [-c, 'touch /data/one; exec nc -ll -p 5000 -e sh -c ''read row; echo $$row >>/data/rows; until [ -e /data/$$row ]; do sleep 0.1; done''']
    volumes: [data:/data]
  migrate:
    <<: *base
    command: [-c, 'until echo ${ROW:-one} | nc db 5000; do sleep 0.2; done; ${THEN:-true}']
    depends_on: [db]
  web:
    <<: *base
    command: [-c, 'exec httpd -f -p 8000']
    working_dir: /${ROW:-one}
    environment: {PASSWORD: swordfish}
    restart: always
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes:
  data: {x-kubus-class: snapshots, x-kubus-size: 32m}
YAML
ann compose up --timeout 90 >/dev/null

say "a release ends without its client, and across a change of leader"
begin two --guard 2s
eventually 30 "one two" rows
kill -KILL "$client"
kill_component controllers
equal /one version
in_db 'touch /data/two'
eventually 90 Completed last .status.phase
equal /two version
equal "one two" rows
eventually 10 "kept by its guard" ann releases
equal 0 jq '.items | length' < <(kubus get stagedmanifests -A -o json)

say "it reveals no value of its manifests, and a purge reaches their copies"
lacks swordfish ann events releases -n team -o json
refuse orbidden ann get stagedmanifests -n team
staged=$(kubus events stagedmanifests -n team -o json | jq -rs '.[0].name')
lacks "0 past" kubus purge "stagedmanifest/$staged" -n team --all-past
kubus purge "$(kubus get secrets -n team -o name | head -1)" -n team --all-past --yes >/dev/null
expect "0 past" kubus purge "stagedmanifest/$staged" -n team --all-past

say "a second release waits for its turn"
begin three
first=$client
eventually 30 "one two three" rows
begin four
eventually 30 "waiting for release/" cat four
in_db 'touch /data/three /data/four'
# The first may see its rollout replaced by the second's.
wait "$first" || true
wait "$client" || { say "FAILED: $(<four)" && exit 1; }
equal "one two three four" rows
equal /four version

say "Ctrl-C leaves it running, and a person can cancel it"
begin five
eventually 30 five rows
kill -INT "$client"
wait "$client" && { say "FAILED: an interrupted command has succeeded" && exit 1; }
equal Running last .status.phase
read -ra cancel < <(grep -oP '`kubus \Kreleases cancel [^`]+' five)
ann "${cancel[@]}"
eventually 20 Cancelled last .status.phase
in_db 'touch /data/five'
ann wait job/migrate -n team --for condition=Complete >/dev/null
equal /four version
expect "ended before its last step" ann releases --limit 1

say "after a second try, the way back leads to the files from before the first"
ROW=five ann compose up --timeout 90 >/dev/null
good=$(rows)
in_db 'touch /data/harm'
for _ in 1 2; do ROW=harm THEN=false refuse "--with-data" ann compose up --timeout 90; done
equal "$good harm harm" rows
ann undo last --with-data --yes >/dev/null
equal "$good" rows

say "a standing guard reverts an unguarded up, and names its snapshot"
ann guard on -n team --for 3s
sed -i 's/exec httpd.*8000/exit 1/' compose.yaml
ROW=five ann compose up --wait=false >/dev/null
eventually 90 "reverted by its guard" ann releases --limit 1
expect "--with-data" ann guard status -n team
