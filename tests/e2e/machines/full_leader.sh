#!/usr/bin/env bash
# The disk of a replicated store's leader fills up: another member leads, and the first follows again once it has room.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

make_plane
mkdir -p "$work/a/store"
on a mount -t tmpfs -o size=1g,mode=700 store "$work/a/store"
start_plane
eventually 30 2 followers a
# The founder leads until there is an election.
expect a leader a

step "100 MiB are left"
free=$(on a df --output=avail -m "$work/a/store" | tail -n 1)
on a fallocate -l $((free - 100))M "$work/a/store/filler"
eventually 30 impaired on b kubus member list
eventually 30 created as_user create configmap written
successor=$(leader b)
[[ $successor == [bc] ]]
eventually 20 "the member a is short of disk" on b kubus status

step "there is room again"
on a rm "$work/a/store/filler"
eventually 30 2 followers b
step "ok"
