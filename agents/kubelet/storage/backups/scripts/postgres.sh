# shellcheck shell=sh disable=SC2154
# Copies PostgreSQL with pg_basebackup. The copy has the log that its first start replays.
data=${PGDATA:-}
[ -e "$data/postmaster.pid" ] || data=$(search postmaster.pid)
[ -n "$data" ] || fail "no PostgreSQL runs in PGDATA or on the container's claims"
PATH=/usr/lib/postgresql/$(cat "$data/PG_VERSION")/bin:$PATH
basebackup=$(program pg_basebackup)
[ -z "$(ls "$data/pg_tblspc")" ] || fail "it has tablespaces; use the StorageClass snapshots instead"

{ read -r _ && read -r _ && read -r _ && read -r port && read -r sockets; } <"$data/postmaster.pid"
user=$(variable POSTGRES_USER PGUSER)
PGPASSWORD=$(variable PGPASSWORD POSTGRES_PASSWORD)
export PGPASSWORD
unset PGHOSTADDR PGSERVICE

begin_copy "$data"
"$basebackup" --host "${sockets:-127.0.0.1}" --port "$port" --username "${user:-postgres}" --no-password \
  --checkpoint fast --wal-method stream --no-sync --pgdata "$copy" ||
  fail "pg_basebackup has failed; it logs in for replication with POSTGRES_USER and POSTGRES_PASSWORD"
rm -f "$copy/backup_manifest"
own_like PG_VERSION
end_copy
