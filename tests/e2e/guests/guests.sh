#!/usr/bin/env bash
# Kubernetes' own kubelet joins two nodes as the guide says. PARTS: the files of this folder that then test it (default: all).
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/../machines/lab.sh"
source "$here/lab.sh"
n1() { on n1 kubus "$@"; }
k() { on n1 kubectl --kubeconfig "$work/n1/kubeconfig" "$@"; }
# in_one_line COMMAND…: undoes the wrapping of its output, and ignores its verdict.
in_one_line() { { "$@" || true; } | tr -s '\n ' ' '; }
# For the spec of a Pod that is to run on the guest.
# shellcheck disable=SC2034 # the parts use it
to_guest='tolerations: [{key: kubus.io/guest, operator: Exists}], nodeSelector: {kubus.io/guest: "true"}'

make_lan n1 n2 g1
for host in n1 n2; do on $host ip route add default via 10.77.0.254; done
n1 up --address 10.77.0.1 --schedulable >/dev/null

say "an administrator must turn guests on"
refuse "--guests on" n1 node invite g1 --address 10.77.0.3 --dir "$work/refused"
on n1 bash -ec "$(guide_block guides/guests 1)" >/dev/null
refuse "spec.address" n1 node invite g1 --address "10.77.0.3'" --dir "$work/refused"
refuse "No such file" ls "$work/refused"
refuse "already exists" n1 node invite g1 --address 10.77.0.3 --dir "$work/n1"

say "the guest joins, and runs the guide's application"
read -ra join < <(n1 token create)
on n2 "${join[@]}" >/dev/null
n1 image import "$bin/../images/web.tar" >/dev/null
start_guest g1 "$bin/../images/web.tar"
expect "hello from g1" on n1 bash -ec "$(guide_block guides/guests 4 | sed 's|image: .*|image: kubus.local/web:1|')"
n1 delete deployment hello >/dev/null

for part in ${PARTS:-streams network limits return rights}; do
  # shellcheck source=/dev/null
  source "$here/$part.sh"
done
