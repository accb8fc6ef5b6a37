# shellcheck shell=sh disable=SC2154
# Copies PostgreSQL with pg_basebackup, or by SQL if it refuses replication. The copy has the log that its first start replays.

# ask SQL: sets $answer to the first line of the result, in the session of copy_by_sql.
ask() {
  if printf '%s\n' "$1" >&4 && read -r answer <&5; then return; fi
  fail "it allows neither replication, for which pg_hba.conf needs a line, nor a backup by the superuser $PGUSER with POSTGRES_PASSWORD; if its user has another name, set POSTGRES_USER"
}

# copy_entry PATH FOLDER: copies a file or folder, of which the server may delete parts meanwhile.
copy_entry() {
  if cp -Rp "$1" "$2/" 2>/dev/null || [ ! -e "$1" ]; then return; fi
  if [ -d "$1" ]; then
    mkdir -p "$2/${1##*/}"
    for entry in "$1"/*; do copy_entry "$entry" "$2/${1##*/}"; done
  else
    cp -p "$1" "$2/" || fail "$1 can't be copied"
  fi
}

copy_files() {
  mkdir "$copy" "$copy/base" "$copy/pg_wal" "$copy/pg_wal/archive_status"
  for entry in * .[!.]* ..?* base/*/; do
    case $entry in
      base | pg_wal | *pgsql_tmp* | lost+found | postmaster.pid | postmaster.opts | backup_label | tablespace_map) ;;
      pg_dynshmem | pg_notify | pg_replslot | pg_serial | pg_snapshots | pg_stat_tmp | pg_subtrans) mkdir "$copy/$entry" ;;
      base/*) copy_entry "${entry%/}" "$copy/base" ;;
      *) copy_entry "./$entry" "$copy" ;;
    esac
  done
  # On a replica, this file says how much of the log the copy needs, so it must be the newest.
  cp global/pg_control "$copy/global/"
}

# Follows "Making a Base Backup Using the Low Level API" in PostgreSQL's manual. The backup and its slot end with the session.
copy_by_sql() {
  start="pg_backup_start('kubus', true)" stop='pg_backup_stop(false)'
  [ "$version" -ge 15 ] || start="pg_start_backup('kubus', true, false)" stop='pg_stop_backup(false, false)'
  mkfifo "$work/questions" "$work/answers"
  PGOPTIONS='-c statement_timeout=0' psql -X -qAt --no-password -v ON_ERROR_STOP=1 postgres <"$work/questions" >"$work/answers" 3>&- &
  trap '' PIPE
  exec 4>"$work/questions" 5<"$work/answers"
  # The slot keeps the log from here on.
  ask "SELECT pg_create_physical_replication_slot('kubus_backup', true, true);"
  ask "SELECT $start;"
  copy_files
  # A segment's name has its position, in two hexadecimal numbers.
  ask "SELECT lsn, labelfile FROM $stop \\gset
\\o $work_name/unfinished/backup_label
\\qecho -n :labelfile
\\o
SELECT string_agg(name, ' ') FROM pg_ls_waldir(), pg_replication_slots WHERE slot_name = 'kubus_backup' AND CASE
  WHEN name !~ '^[0-9A-F]{24}\$' THEN name LIKE '%.history'
  ELSE ('x' || substr(name, 9, 8))::bit(32)::bigint * 4294967296 + ('x' || substr(name, 17, 8))::bit(32)::bigint * size
    BETWEEN restart_lsn - '0/0' - size + 1 AND :'lsn'::pg_lsn - '0/0' - 1 END;"
  for segment in $answer; do cp "pg_wal/$segment" "$copy/pg_wal/" || fail "its log can't be copied"; done
  ask "SELECT count(restart_lsn) FROM pg_replication_slots WHERE slot_name = 'kubus_backup';"
  [ "$answer" = 1 ] || fail "it has deleted log that the copy needs; raise max_slot_wal_keep_size"
  exec 4>&-
  wait
}

# keep_links [FOLDER/]: pg_basebackup skips symbolic links, such as those to a certificate.
keep_links() {
  for entry in "$1"* "$1".[!.]* "$1"..?*; do
    case $entry in base | pg_wal) continue ;; esac
    if [ -L "$entry" ]; then keep "$entry"; elif [ -d "$entry" ] && [ -d "$copy/$entry" ]; then keep_links "$entry/"; fi
  done
}

refuses_replication() {
  command -v psql >/dev/null && ! psql -X --no-password --command IDENTIFY_SYSTEM replication=true >/dev/null
}

data=${PGDATA:-}
[ -e "$data/postmaster.pid" ] || data=$(search postmaster.pid)
[ -n "$data" ] || fail "no PostgreSQL runs in PGDATA or on the container's claims"
version=$(cat "$data/PG_VERSION")
PATH=/usr/lib/postgresql/$version/bin:$PATH
enter "$data"
if is_in_snapshot . pg_wal pg_tblspc/*; then leave_to_snapshot; fi
[ -z "$(ls pg_tblspc)" ] || fail "it has tablespaces; put all its claims in the StorageClass snapshots"

{ read -r _ && read -r _ && read -r _ && read -r PGPORT && read -r sockets; } <postmaster.pid
user=$(variable POSTGRES_USER PGUSER)
PGPASSWORD=$(variable PGPASSWORD POSTGRES_PASSWORD)
export PGHOST="${sockets:-127.0.0.1}" PGPORT PGUSER="${user:-postgres}" PGPASSWORD
unset PGHOSTADDR PGSERVICE
# Other images have these variables. They come second, because their user may have fewer rights than `postgres` on the socket.
if refuses_replication 2>/dev/null; then
  [ -n "$user" ] || user=$(variable POSTGRESQL_USERNAME POSTGRESQL_USER)
  [ -n "$PGPASSWORD" ] || PGPASSWORD=$(variable POSTGRESQL_PASSWORD)
  PGUSER=${user:-postgres}
fi

begin_copy
if refuses_replication; then
  # In Bitnami's image, a user with another name is no superuser.
  password=$(variable POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD)
  [ -z "$password" ] || PGUSER=postgres PGPASSWORD=$password
  copy_by_sql
else
  basebackup=$(program pg_basebackup)
  "$basebackup" --no-password --checkpoint fast --wal-method stream --no-sync --pgdata "$copy" ||
    fail "pg_basebackup has failed; it logs in with POSTGRES_USER and POSTGRES_PASSWORD, and needs a line for replication in pg_hba.conf"
  rm -f "$copy/backup_manifest"
fi
own_like PG_VERSION
keep_links ''
end_copy
