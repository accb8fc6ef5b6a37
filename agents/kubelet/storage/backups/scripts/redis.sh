# shellcheck shell=sh disable=SC2154
# Copies Redis as a replica would. The arguments are the container's command, because Redis overwrites its own in /proc.
client=$(program redis-cli valkey-cli)

# Prints the value of a word of a command, which may be quoted, or name a variable or a file.
expand() {
  bare=$(printf %s "$1" | tr -d "\"'\$(){};")
  case $1 in
    /*')'*) cat "$bare" ;;
    \$* | \"\$*) variable "${bare%%:*}" ;;
    *) printf %s "$1" | tr -d "\"'" ;;
  esac || true
}

# read_options WORD…: finds the port and the password in a command, also in a shell's, and in the configuration file that it names.
read_options() {
  for word; do
    # shellcheck disable=SC2086 # a shell's command is split into words
    case $option:$word in
      *:*\$\(cat) continue ;;
      --requirepass:*) password=$word ;;
      --port:*) port=$(expand "$word") ;;
      *:*' '*) set -f && read_options $word && set +f ;;
      *:*.conf) if [ -f "$word" ]; then read_configuration <"$word"; fi ;;
    esac
    option=$word
  done
}

read_configuration() {
  while read -r key value || [ -n "$key" ]; do
    case $key in
      requirepass) password=$value ;;
      port) port=$value ;;
    esac
  done
}

redis() { "$client" -p "$port" "$@"; }
# redis-cli exits with 0 after an error of the server, whose text is on the first line.
setting() { redis --raw CONFIG GET "$1" | tail -n +2; }
information() { redis INFO "$1" | tr -d '\r' | while IFS=: read -r key value; do [ "$key" != "$2" ] || echo "$value"; done; }

# Has the server write its own dump, and links that into the copy.
save_dump() {
  # A server without persistence would load it at its next start.
  if [ -e "$dump" ] || [ -n "$(setting save)" ]; then take='ln'; else take='mv'; fi
  while :; do
    case $(redis BGSAVE 2>&1) in
      *started*) break ;;
      *'in progress'* | *'child process'*) sleep 1 ;;
      *) fail "it refuses BGSAVE" ;;
    esac
  done
  while [ "$(information persistence rdb_bgsave_in_progress)" = 1 ]; do sleep 1; done
  [ "$(information persistence rdb_last_bgsave_status)" = ok ] || fail "BGSAVE has failed; its log has the reason"
  "$take" "$dump" "$copy/$dump"
}

option='' password='' port=6379
read_options "$@"
for REDISCLI_AUTH in "$(variable REDISCLI_AUTH)" "$password" "$(expand "$password")" "$(variable REDIS_PASSWORD VALKEY_PASSWORD)"; do
  if [ -n "$REDISCLI_AUTH" ]; then export REDISCLI_AUTH; else unset REDISCLI_AUTH; fi
  data=$(setting dir)
  [ -z "$data" ] || break
done
[ -n "$data" ] || fail "Redis doesn't answer CONFIG GET at port $port; if it has a password, set REDIS_PASSWORD"

enter "$data"
dump=$(setting dbfilename) log=$(setting appendfilename) logs=$(setting appenddirname)
appends=$(setting appendonly)
[ -n "$appends" ] || fail "Redis has stopped answering"
if [ "$appends" = yes ] && is_in_snapshot . "$logs"; then leave_to_snapshot; fi
if [ "$appends" = yes ] || [ -e "$dump" ]; then begin_copy; else begin_copy $(($(information memory used_memory) / 1024)); fi
mkdir "$copy"
# valkey-cli --rdb gets the format of Valkey 8, which can't hold all data of later versions, such as fields that expire.
case $(information server valkey_version) in
  '' | [78].*) redis --rdb "$copy/$dump" || fail "redis-cli --rdb has failed" ;;
  *) save_dump ;;
esac
# With an append-only file, Redis ignores the dump. But such a file may start with a dump.
if [ "$appends" = yes ] && [ -n "$logs" ]; then
  mkdir "$copy/$logs"
  ln "$copy/$dump" "$copy/$logs/$log.1.base.rdb"
  echo "file $log.1.base.rdb seq 1 type b" >"$copy/$logs/$log.manifest"
elif [ "$appends" = yes ]; then
  cp "$copy/$dump" "$copy/${log:-appendonly.aof}"
fi
server=$(information server process_id)
own_like "/proc/${server:?}"
for entry in * .[!.]* ..?*; do
  case $entry in temp-*.rdb | temp-*.aof) ;; *) keep "$entry" ;; esac
done
end_copy
