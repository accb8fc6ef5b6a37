#!/usr/bin/env bash
# Programs follow replays: on a cluster's bus with their present rights, and from an export with `kubus replay --run`.
#
# Each client_replays/follow.* takes CREDENTIALS, REPLAY, KIND and POSITION, and prints type and name of each event in the namespace shop.
set -euo pipefail
for tool in npm node python3 go; do command -v "$tool" >/dev/null || exit 77; done
here=$(cd "$(dirname "$0")" && pwd)
declare -A languages=([python]=py [go]=go [typescript]=ts)
# The installation needs the registries, which the cluster's own network doesn't reach.
if (($# == 0)); then
  installed=$(mktemp -d) pids=()
  trap 'wait; rm -rf "$installed"' EXIT
  for language in "${!languages[@]}"; do
    "$here/client_drivers/$language/install" "$installed/$language" "$here/client_replays/follow.${languages[$language]}" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
  "$here/isolated" "$0" "$installed"
  exit
fi
installed=$1
source "$here/lib.sh"
export TMPDIR=$work

user() { kubus user create "$1" --local --out "$work/$1.json" --may "${@:2}" >/dev/null; }
set_rights() { kubus patch user "$1" --type merge -p "{\"spec\": {\"may\": [\"$2\"]}}" >/dev/null; }
apply() { kubus apply -n shop -f - <<<"$1" >/dev/null; }
config() { apply "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1}, data: {value: '$2'}}"; }
cactus() { apply "{apiVersion: example.org/v1, kind: Cactus, metadata: {name: $1}}"; }
# follow LANGUAGE USER REPLAY KIND
follow() { timeout 30 "$installed/$1/driver" "$work/$2.json" "$3" "$4" "$work/position"; }
# outcome COMMAND…: prints its output and its exit code.
outcome() { "$@" 2>&1 && say "exit 0." || say "exit $?."; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
kubus apply -f "$here/client_calls/definition.yaml" >/dev/null
apply '{apiVersion: v1, kind: Namespace, metadata: {name: shop}}'
eventually 20 kube-root-ca.crt kubus get configmaps -n shop
user narrowed 'watch:*'
for language in "${!languages[@]}"; do outcome follow "$language" narrowed absent configmaps >"$work/$language.absent" & done
cactus old
config a 1
config a 2
from=$(kubus get configmap/a -n shop -o 'jsonpath={.metadata.resourceVersion}')
config b 1
kubus delete configmap/b -n shop >/dev/null
apply '{apiVersion: v1, kind: Secret, metadata: {name: key}, data: {value: aHVudGVyMjIy}}'
cactus new
kubus delete -f "$here/client_calls/definition.yaml" >/dev/null
eventually_gone 20 kubus get customresourcedefinition/cacti.example.org
kubus export "$work/x.kubus" --with-secrets >/dev/null
configs=$'Listed a\nListed kube-root-ca.crt\nModified a\nAdded b\nDeleted b'
echo "of the live cluster" >"$work/position"

say "each library follows a replay to its end, as a user that is newer than the recording"
user late watch:configmaps/shop watch:secrets/shop watch:cacti.example.org/shop
set_rights narrowed watch:services
republish() {
  "$bin/kubus" replay --republish "$1" --file "$work/x.kubus" --from "$from" --speed max --wait >"$work/$1.out" 2>&1 &
  eventually 20 "replay.$1" cat "$work/$1.out"
}
for language in "${!languages[@]}"; do
  republish "$language"
  equal "$configs" follow "$language" late "$language" configmaps
done
republish night
equal $'Listed old\nAdded new\nDeleted new\nDeleted old' follow go late night cacti.example.org

say "only present rights count, also if they change during the replay"
refuse Forbidden follow go narrowed night configmaps
refuse Forbidden follow go late night secrets # a list of Secrets needs get:
set_rights late watch:services
eventually 20 Forbidden outcome follow go late night configmaps
set_rights narrowed watch:configmaps
eventually 20 "Listed a" follow go narrowed night configmaps
kubus user delete late >/dev/null
eventually 20 Unauthorized outcome follow go late night services
for language in "${!languages[@]}"; do eventually 20 "NotFound: no replay called absent answers" cat "$work/$language.absent"; done
kubus down >/dev/null

say "--run plays an export to a program that names its live credentials"
playing=("$bin/kubus" replay --file "$work/x.kubus" --from "$from" --run)
play() { timeout 60 "${playing[@]}" "$@"; }
arguments=("$work/narrowed.json" "" configmaps "$work/position")
for language in "${!languages[@]}"; do equal "$configs" play -- "$installed/$language/driver" "${arguments[@]}"; done
equal "of the live cluster" cat "$work/position"
follower=("$installed/go/driver" "${arguments[@]}")
refuse Forbidden play --may watch:pods -- "${follower[@]}"
calls() { play -- "$installed/python/venv/bin/python" "$here/client_replays/calls.py" "$1"; }
equal "3 1" calls two_feeds
equal "1 to 2" calls old_values
lacks aHVudGVyMjIy calls secret
refuse "a replay is read-only" calls write
refuse "a replay is read-only" play -- "$bin/kubus" delete configmap/a -n shop

say "it waits for a program that starts slowly, and passes on its exit code"
equal "$configs"$'\nexit 7.' outcome play -- sh -c 'sleep 2; "$@"; exit 7' sh "${follower[@]}"
expect "exit 127." outcome play -- no-such-program
expect "ended before it followed" play -- true

say "it stops a program that doesn't follow or doesn't end, with its children"
refuse "didn't follow any events within 1s" play --timeout 1s -- sh -c 'tail -f "$0" & wait' "$work/position"
eventually_gone 30 pgrep -f "tail -f $work/position"
expect "exit 9." outcome play --timeout 3s -- sh -c 'trap "exit 9" TERM; "$@"; sleep 60 & wait' sh "${follower[@]}"

say "Ctrl-C reaches the program"
"${playing[@]}" -- sh -c 'trap "echo cleaned up; exit" INT; echo started; sleep 60 & wait' >"$work/interrupted" &
player=$!
eventually 20 started cat "$work/interrupted"
kill -INT "$player"
outcome wait "$player" >"$work/code"
equal "exit 130." cat "$work/code"
expect "cleaned up" cat "$work/interrupted"
equal "" find "$work" -maxdepth 1 -name "kubus-replay-$player-*"

say "a feed goes on across a restore"
kubus up >/dev/null
kubus backup "$work/backup.kubus" >/dev/null
kubus down >/dev/null
kubus restore "$work/backup.kubus" --replace >/dev/null
kubus up >/dev/null
config after 1
config after 2
kubus export "$work/restored.kubus" >/dev/null
for language in "${!languages[@]}"; do
  expect "Modified after" kubus replay --file "$work/restored.kubus" --from "$from" --run -- "$installed/$language/driver" none.json "" configmaps "$work/position"
done

say "bad arguments"
refuse "name the program" play
refuse "a right begins with" play --may pods -- true
refuse "there is no kind" play --may watch:roses.example.org -- true
refuse "can't be combined" play --paused -- true
refuse "can't be combined" play --speed step -- true
refuse "--may needs --run" kubus replay --may 'watch:*'
refuse "--wait needs --republish" kubus replay --wait
say ok
