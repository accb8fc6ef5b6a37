#!/usr/bin/env bash
# `kubus down` ends the shims of its own state directory, and spares those of a cluster in a container that has the same paths.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

# A process with the command line of a shim of this cluster.
shim="exec -a 'containerd-shim-runc-v2 -address $KUBUS_STATE/containerd/containerd.sock' sleep 600"
kubus up >/dev/null
unshare --mount bash -c "mount -t tmpfs other $work && mkdir -p $KUBUS_STATE/containerd && $shim" &
foreign=$!
unshare --mount bash -c "$shim" &
own=$!
for pid in $foreign $own; do eventually 10 sleep readlink "/proc/$pid/exe"; done
kubus down --force
eventually_gone 10 kill -0 $own
kill -0 $foreign
say "ok"
