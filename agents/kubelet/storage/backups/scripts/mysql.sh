# shellcheck shell=sh disable=SC2154
# Copies MariaDB with mariadb-backup, and MySQL with its clone plugin.
client=$(program mariadb mysql)
MYSQL_PWD=$(variable MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MYSQL_PWD)
export MYSQL_PWD
unset MYSQL_HOST MARIADB_HOST
sql() { "$client" --user=root --batch --raw --skip-column-names --execute "$1"; }

copy_mariadb() {
  backup=$(program mariadb-backup mariabackup)
  "$backup" --backup --user=root --socket="$(sql 'SELECT @@socket')" --datadir="$PWD" --target-dir="$copy" ||
    fail "mariadb-backup has failed"
  "$backup" --prepare --target-dir="$copy" || fail "mariadb-backup can't prepare its copy"
  # It takes each folder for a database.
  rm -rf "${copy:?}/$work_name"
}

copy_mysql() {
  [ "$fragile" = 0 ] || fail "MySQL clones only InnoDB, and $fragile of its tables have another engine"
  if [ -z "$(sql "SELECT 1 FROM information_schema.plugins WHERE plugin_name = 'clone'")" ]; then
    sql "INSTALL PLUGIN clone SONAME 'mysql_clone.so'" || fail "it needs the clone plugin of MySQL 8.0.17 or later"
  fi
  # MySQL refuses to clone into its data directory.
  clone=${TMPDIR:-/tmp}/$work_name
  rm -rf "$clone"
  check_room "${TMPDIR:-/tmp}"
  sql "CLONE LOCAL DATA DIRECTORY = '$clone'" || fail "MySQL can't clone itself into $clone; TMPDIR names another folder"
  check_room "$work"
  mv "$clone" "$copy"
}

# keep_folder NAME: both tools take a folder for a database, and copy only its tables. A table that the copy lacks is newer.
keep_folder() {
  mkdir -p "$copy/$1"
  for entry in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    case $entry in *.ibd | *.isl | *.frm | *.par | *.sdi | *.M[AY][DI] | *.TR[GN] | */'#sql'*) ;; *) keep "$entry" ;; esac
  done
  if [ "$(id -u)" = 0 ]; then chown "$(stat -c %u:%g "./$1")" "$copy/$1"; fi
  chmod "$(stat -c %a "./$1")" "$copy/$1"
}

# Adds all but the server's logs and state, which would be from a later time than the copy.
keep_other_files() {
  binary=$(sql 'SELECT @@log_bin_basename') relay=$(sql 'SELECT @@relay_log_basename')
  for name in * .[!.]* ..?*; do
    case $name in
      "$work_name" | lost+found | "${binary##*/}".* | "${relay##*/}".* | *-relay-bin* | master*.info | relay-log*.info | tc.log) continue ;;
      ibdata* | ib_logfile* | ibtmp* | undo[_0-9][0-9]* | *.ib[du] | aria_log.* | ddl*.log | '#'* | *.pid) continue ;;
      multi-master.info | *.sock.lock | galera.cache | grastate.dat | gvwstate.dat) continue ;;
    esac
    # mariadb-backup creates this file in a folder without tables, and follows a link to a folder.
    if [ -d "$name" ] && [ ! -e "$name/db.opt" ]; then rm -f "$copy/$name/db.opt"; fi
    if [ -L "$name" ]; then rmdir "$copy/$name" 2>/dev/null || true; fi
    if [ -d "$name" ] && [ ! -L "$name" ]; then keep_folder "$name"; elif [ ! -S "$name" ]; then keep "$name"; fi
  done
}

data=$(sql 'SELECT @@datadir') || fail "root can't log in with MARIADB_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD"
enter "$data"
# The copy has these files in one folder, where the server wouldn't look for them.
elsewhere=$(sql "SHOW VARIABLES WHERE value NOT IN ('', '.', './', @@datadir, TRIM(TRAILING '/' FROM @@datadir)) AND variable_name IN
  ('innodb_data_home_dir', 'innodb_log_group_home_dir', 'innodb_undo_directory', 'innodb_directories', 'aria_log_dir_path')")
[ -z "$elsewhere" ] || fail "it has files outside its data directory; use the StorageClass snapshots without the annotation"
# These tables don't survive a power cut.
fragile=$(sql "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema NOT IN ('mysql', 'information_schema') AND
               (engine IN ('MyISAM', 'CSV', 'ARCHIVE') OR engine = 'Aria' AND row_format <> 'Page')")
if [ "$fragile" = 0 ] && is_in_snapshot . ./*/; then leave_to_snapshot; fi
begin_copy
if [ -e aria_log_control ]; then copy_mariadb; else copy_mysql; fi
own_like mysql
keep_other_files
end_copy
