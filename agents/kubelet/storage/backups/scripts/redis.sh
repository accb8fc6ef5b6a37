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

option='' password='' port=6379
read_options "$@"
for REDISCLI_AUTH in "$(variable REDISCLI_AUTH)" "$password" "$(expand "$password")" "$(variable REDIS_PASSWORD)"; do
  if [ -n "$REDISCLI_AUTH" ]; then export REDISCLI_AUTH; else unset REDISCLI_AUTH; fi
  data=$(setting dir)
  [ -z "$data" ] || break
done
[ -n "$data" ] || fail "Redis doesn't answer CONFIG GET at port $port; if it has a password, set REDIS_PASSWORD"

begin_copy "$data"
dump=$(setting dbfilename) log=$(setting appendfilename) logs=$(setting appenddirname)
appends=$(setting appendonly)
[ -n "$appends" ] || fail "Redis has stopped answering"
mkdir "$copy"
redis --rdb "$copy/$dump" || fail "redis-cli --rdb has failed"
# With an append-only file, Redis ignores the dump. But such a file may start with a dump.
if [ "$appends" = yes ] && [ -n "$logs" ]; then
  mkdir "$copy/$logs"
  ln "$copy/$dump" "$copy/$logs/$log.1.base.rdb"
  echo "file $log.1.base.rdb seq 1 type b" >"$copy/$logs/$log.manifest"
elif [ "$appends" = yes ]; then
  cp "$copy/$dump" "$copy/${log:-appendonly.aof}"
fi
server=$(redis INFO server | tr -d '\r' | while IFS=: read -r key value; do [ "$key" != process_id ] || echo "$value"; done)
own_like "/proc/${server:?}"
for entry in * .[!.]*; do
  case $entry in temp-*.rdb | temp-*.aof) ;; *) keep "$entry" ;; esac
done
end_copy
