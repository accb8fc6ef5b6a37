#!/usr/bin/env bash
# `kubus version` succeeds whatever the state of the cluster, and the build finds the commit in every kind of source tree.
source "$(dirname "$0")/lib.sh"
script=$(realpath "$(dirname "$0")/../../compose/cmake/commit.cmake")
own=$(kubus --version)
number=${own#kubus }
missing="versions of machines are missing"
row() { kubus version --timeout 30s "$@" 2>&1 | tr -s ' ' | tail -n +5; }
# elsewhere ARGUMENT…: as on a machine without a cluster.
elsewhere() { env -u KUBUS_STATE HOME="$work/nobody" "$@"; }

say "without a cluster"
[[ $(kubus version 2>&1) =~ ^"$own"$'\n'"commit "[^[:space:]]+$ ]] || { say "FAILED: $(kubus version)"; exit 1; }
equal "$own" kubus version --client
echo "[" >"$work/broken.yaml"
expect "$missing" elsewhere KUBECONFIG="$work/broken.yaml" "$bin/kubus" version
refuse "--timeout takes a time" kubus version --timeout soon

say "with a cluster"
kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
server=$(grep -o 'https://[0-9.:]*' "$KUBUS_STATE/kubeconfig")
equal "this one control plane $number" row
exec {unread}> >(true)
wait $!
kubus version >&"$unread" # as when `head -n 1` has ended
expect "\"platform\":\"linux/$(dpkg --print-architecture)\"" curl -sS --cacert "$KUBUS_STATE/pki/ca.crt" "$server/version"

say "with few rights, and with none"
kubus user create ann --role view -n default --server "$server" --kubeconfig "$work/ann.yaml" >/dev/null
equal "$server control plane $number" row --kubeconfig "$work/ann.yaml"
kubus user delete ann >/dev/null
expect "invalid, expired or revoked" kubus version --timeout 30s --kubeconfig "$work/ann.yaml"

say "with a cluster that hangs, and one that is stopped"
gateway=$(pid_of gateway)
kill -STOP "$gateway"
expect "$missing: timed out" timeout 8 "$bin/kubus" version --kubeconfig "$KUBUS_STATE/kubeconfig"
kill -CONT "$gateway"
kubus down >/dev/null
expect "is not running" kubus version
expect "can't connect to $server" kubus version --kubeconfig "$KUBUS_STATE/kubeconfig"

say "the commit"
unset KUBUS_COMMIT
commit_of() { cmake -DSOURCE="$1" -DOUTPUT="$work/commit.inc" -P "$1/compose/cmake/commit.cmake" && tr -d '"' <"$work/commit.inc"; }
tree=$work/tree
install -D "$script" "$tree/compose/cmake/commit.cmake"
cp "${script%/compose/*}/.gitattributes" "$tree"
KUBUS_COMMIT=abc123 equal abc123 commit_of "$tree"
KUBUS_COMMIT='a"b' refuse "KUBUS_COMMIT takes" commit_of "$tree"
# The sources of this test may come from an archive, and the machine may lack git.
if grep -qF '[[$''Format' "$script" && command -v git >/dev/null; then
  git -C "$tree" init -q
  git -C "$tree" add .
  git -C "$tree" -c user.name=test -c user.email=test@localhost commit -qm test
  head=$(git -C "$tree" rev-parse HEAD)
  equal "$head" commit_of "$tree"
  touch -d @0 "$work/commit.inc"
  equal "$head" commit_of "$tree"
  equal 0 stat -c %Y "$work/commit.inc"
  git -C "$tree" archive --prefix=archived/ HEAD | tar -x -C "$work"
  equal "$head" commit_of "$work/archived"
  install -D "$script" "$tree/copy/compose/cmake/commit.cmake"
  equal unknown commit_of "$tree/copy"
  echo >>"$tree/.gitattributes"
  equal "$head-dirty" commit_of "$tree"
fi
say "ok"
