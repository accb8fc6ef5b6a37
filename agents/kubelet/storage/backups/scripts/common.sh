# shellcheck shell=sh
# Precedes each of the other scripts; ../database_commands.h has their contract. Needs only a POSIX shell, and coreutils or BusyBox.
set -eu
# The standard output gets only the reason for a failure.
exec 3>&1 1>&2
# Each line of $claims is "snapshot|plain SPARE_KIB MOUNT".
work_name=$1 copy_name=$2 claims=$3 spare_on_node=$4
shift 4
mounts=$(echo "$claims" | cut -d ' ' -f 3-)

fail() {
  echo "$*" >&3
  exit 64
}

# program NAME…: prints the path of the first that the image has.
program() {
  for name; do command -v "$name" && return; done
  fail "its image lacks $1; use the StorageClass snapshots without the annotation, or name another container with backup.kubus.io/container"
}

# variable NAME…: prints the first that is set, by itself or as NAME_FILE.
variable() {
  value='' file=''
  for name; do
    case $name in '' | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac
    eval "value=\${$name:-} file=\${${name}_FILE:-}"
    if [ -z "$value" ] && [ -n "$file" ]; then value=$(cat "$file"); fi
    [ -z "$value" ] || break
  done
  printf %s "$value"
}

# search_below FOLDER NAME DEPTH: prints the first folder that has an entry with the name.
search_below() {
  if [ -e "$1/$2" ]; then echo "$1" && return; fi
  [ "$3" -gt 0 ] || return 1
  for folder in "$1"/*/; do
    if [ -d "$folder" ] && search_below "${folder%/}" "$2" $(($3 - 1)); then return; fi
  done
  return 1
}

# search NAME: the same in the container's claims. Prints nothing if there is none.
search() {
  echo "$mounts" | while read -r mount; do
    if [ -n "$mount" ] && search_below "$mount" "$1" 4; then break; fi
  done
}

# claim_with PATH: prints the kind and the spare KiB of a claim on the same device. Each claim in a pool is a device of its own.
claim_with() {
  echo "$claims" | while read -r kind spare mount; do
    if [ -n "$mount" ] && [ "$(stat -L -c %d "$mount")" = "$(stat -L -c %d "$1")" ]; then echo "$kind $spare" && break; fi
  done
}

# is_in_snapshot PATH…: whether the backup's snapshot has all of them that exist.
is_in_snapshot() {
  for path; do
    [ -e "$path" ] || continue
    case $(claim_with "$path") in snapshot*) ;; *) return 1 ;; esac
  done
}

# enter FOLDER: enters the data directory, and creates $work there.
enter() {
  cd -P "$1"
  work=$PWD/$work_name
  copy=$work/unfinished
  claim=$(echo "$mounts" | while read -r mount; do
    if [ -d "$mount" ]; then case $PWD/ in "$(cd -P "$mount" && pwd)"/*) echo "$mount" ;; esac fi
  done)
  [ -n "$claim" ] || fail "its data directory $PWD isn't on a claim"
  rm -rf "$work"
  mkdir "$work" || fail "the container's user can't write to $PWD"
  # After a failure, a backup may continue without the copy.
  trap 'rm -rf "$copy"' EXIT
  # The server lists its data directory.
  chmod 755 "$work"
  umask 077
}

# Ends the script without a second copy, for a server that recovers from the snapshot.
leave_to_snapshot() {
  : >"$work/$copy_name"
  exit 0
}

# begin_copy [KIB]: the caller then creates $copy, by default as large as the data directory.
begin_copy() {
  # After a restore, such a mount would hide a part of the copy.
  inner=$(echo "$mounts" | while read -r mount; do case $mount in "$PWD"/?*) echo "$mount" ;; esac done)
  [ -z "$inner" ] || fail "a claim is mounted inside its data directory; use the StorageClass snapshots without the annotation"
  needed=${1:-$(du -sk . 2>/dev/null | cut -f 1)}
  check_room "$work"
}

# check_room FOLDER: a copy that fills the disk would stop the database. Long before that, the node would delete the kept files of
# deleted claims, and evict Pods.
check_room() {
  free=$(($(stat -f -c '%a * %S / 1024' "$1")))
  [ "$free" -gt $((needed + needed / 10)) ] || fail "its copy needs $((needed / 1024)) MiB, and only $((free / 1024)) MiB are free"
  spare=$(claim_with "$1" | cut -d ' ' -f 2)
  [ "${spare:=$spare_on_node}" -gt $((needed + needed / 10)) ] ||
    fail "its copy needs $((needed / 1024)) MiB, and the node's limits leave $((spare / 1024)) MiB; free space, or use the StorageClass snapshots"
  # On btrfs, only an allocation shows the room in a quota.
  if [ "$1" = "$work" ] && [ "$(stat -f -c %t .)" = 9123683e ] && command -v fallocate >/dev/null; then
    fallocate -l $((needed * 1024 * 11 / 10)) "$work/room" || fail "its copy needs $((needed / 1024)) MiB; enlarge the claim"
    rm "$work/room"
  fi
}

is_there() { [ -e "$1" ] || [ -L "$1" ]; }

# keep ENTRY…: adds those entries below the data directory that the copy lacks. They may be deleted meanwhile.
keep() {
  for entry; do
    case $entry in "$work_name" | lost+found) continue ;; esac
    if ! is_there "./$entry" || is_there "$copy/$entry"; then continue; fi
    cp -a "./$entry" "$copy/$entry" || ! is_there "./$entry" || fail "$entry in its data directory can't be copied"
  done
}

# own_like FILE: gives the copy to the owner of one of the server's files.
own_like() {
  if [ "$(id -u)" = 0 ]; then chown -hR "$(stat -c %u:%g "$1")" "$copy"; fi
}

end_copy() {
  chmod "$(stat -c %a .)" "$copy"
  mv "$copy" "$work/$copy_name"
}
