# shellcheck shell=sh disable=SC2154
# Removes the copy. The server needn't run.
data=$(search "$work_name")
if [ -n "$data" ]; then rm -rf "${data:?}/$work_name"; fi
rm -rf "${TMPDIR:-/tmp}/${work_name:?}"
