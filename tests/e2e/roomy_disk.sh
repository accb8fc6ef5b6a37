# shellcheck shell=bash
# A node drops its past logs, usage and figures while up to 17 % of its disk is still free, which can be 37 GiB.
# ensure_roomy_disk: if the disk is fuller, moves TMPDIR to a file system of its own, in a sparse file that disappears with the test.
# Call it in a new mount namespace, before lib.sh makes the test's folder.
ensure_roomy_disk() {
  local size free disk
  read -r size free < <(df --output=size,avail "${TMPDIR:-/tmp}" | tail -n 1)
  ((free * 5 < size)) || return 0
  disk=$(mktemp)
  truncate -s 200G "$disk"
  mkfs.ext4 -q -O ^has_journal "$disk"
  export TMPDIR=${TMPDIR:-/tmp}/kubus-disk
  mount --mkdir -o loop,noinit_itable "$disk" "$TMPDIR"
  rm "$disk"
  chmod 1777 "$TMPDIR"
}
