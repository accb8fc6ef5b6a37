#!/usr/bin/env bash
# PostgreSQL lives through a shortened week in pools of 2Gi: 168 hourly snapshots, 20 releases that rewrite its largest table, and three
# failovers. No write may fail, and no Problem may stay open once the set-aside files that it names are deleted.
# Each hour is 100 transactions and a checkpoint. Each day ends with a restart of the kubelets, whose snapshots are then a day older.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/../pool_lib.sh"
source "$here/lab.sh"
source "$here/standby_lib.sh"
root=$(realpath "$here/../../..")

# client PROGRAM ARGUMENT…: runs a client of PostgreSQL in its Pod. An exec can't begin while the node takes its own hourly snapshot.
client() {
  # shellcheck disable=SC2016
  local run='PATH=$(echo /usr/lib/postgresql/*/bin) PGHOST=/tmp PGUSER=vote PGPASSWORD=$PASSWORD PGDATABASE=postgres exec "$@"'
  for _ in {1..20}; do
    admin exec deployment/db -- sh -c "$run" - "$@" 2>"$work/error" && return
    grep -q "cannot exec in a paused container" "$work/error" || break
  done
  cat "$work/error" >&2
  return 1
}
sql() { client psql -Atq -v ON_ERROR_STOP=1 -c "$1"; }
release() {
  echo "{name: default, volumes: {data: {x-kubus-standby: true}}, services: {db: {image: 'kubus.local/postgres:1', user: '1000:1000',
    environment: {PGDATA: /data/postgres, PASSWORD: change-me, VERSION: '$1'}, volumes: ['data:/data']}}}" >"$work/compose.yaml"
  admin compose -f "$work/compose.yaml" up --timeout 120 >/dev/null
  eventually 120 1 sql "select 1"
}
source_node() { admin get volumestandby data -o 'jsonpath={.spec.source}'; }
transactions=0
pass_hour() {
  client pgbench --transactions 100 --no-vacuum >/dev/null
  sql checkpoint
  equal $((transactions += 100)) sql "select count(*) from pgbench_history"
  admin apply -f - >/dev/null <<<"{apiVersion: kubus.io/v1, kind: LocalSnapshot, metadata: {name: hour-$1}, spec: {claim: data, reason: Hourly}}"
  # A tight pool may delete it at once.
  eventually 60 Ready admin events "localsnapshot/hour-$1" -o json
}
pass_night() {
  local host kubelet
  for host in b c; do
    kubelet=$(pid_on $host kubelet)
    kill -STOP "$kubelet"
    # shellcheck disable=SC2016
    on $host find "$work/$host/kubelet/pool" -maxdepth 3 -name record.json -exec sh -c \
      'jq -c ".time -= 86400 | .heldUntil = 0" "$1" >"$0" && cp "$0" "$1"' "$work/record" {} ';'
    KUBUS_STATE=$work/$host kill_component kubelet
    say "$host: $(on $host df -h --output=used "$work/$host/kubelet/pool" | tail -1) used"
  done
  eventually 120 1 sql "select 1"
}
fail_over() {
  local dead
  dead=$(source_node)
  eventually 120 Current standby
  power_cut "$dead"
  admin node failover "$dead" --yes >/dev/null
  eventually 120 1 sql "select 1"
  say "the failover has lost $((transactions - $(sql "select count(*) from pgbench_history"))) transactions"
  transactions=$(sql "select count(*) from pgbench_history")
  boot "$dead"
  eventually 180 "$dead Current" standby
}
problems() { admin get problems,clusterproblems -A -o json | jq -c '[.items[] | .status.message // .metadata.name]'; }

say "the cluster and the database"
KUBUS_BIN=$bin "$root/compose/images/from-packages" --without 'libllvm*' --without 'perl*' --without 'libperl*' --without locales \
  postgresql dash coreutils base-files -- --name kubus.local/postgres:1 --add "$root/compose/examples/vote/start-postgres=/start" \
  --entrypoint /start -o "$work/postgres.tar"
make_lan a b c
admin up --address 10.77.0.1 >/dev/null
read -ra join < <(admin token create)
for host in b c; do on $host "${join[@]}" --pool 2Gi >/dev/null; done
admin image import "$work/postgres.tar" >/dev/null
release 0
client pgbench --initialize --scale 5 --quiet

for hour in {1..168}; do
  pass_hour "$hour"
  if ((hour % 8 == 0 && hour <= 160)); then
    release "$hour"
    sql "update pgbench_accounts set filler = '$hour'"
    sql "vacuum pgbench_accounts"
  fi
  ((hour % 50 != 0)) || fail_over
  ((hour % 24 != 0)) || { say "day $((hour / 24)) ends" && pass_night; }
done

say "the sums agree, and no Problem stays open"
equal t sql "select (select sum(abalance) from pgbench_accounts) = (select sum(delta) from pgbench_history)"
eventually 120 Current standby
for host in b c; do admin volume pool $host; done
# Only a person deletes set-aside files, and here only those that a Problem names.
named_by_problems() { admin get nodes -o json | jq -r '.items[].status.conditions[] | select(.type == "PoolProblem") | .message' | { grep -o 'localsnapshot/[^ ,]*' || true; }; }
for snapshot in $(named_by_problems); do
  equal SetAside admin get "$snapshot" -o 'jsonpath={.spec.reason}'
  say "a Problem asks about $snapshot"
  admin delete "$snapshot" >/dev/null 2>&1
done
eventually 180 "[]" problems
say passed
