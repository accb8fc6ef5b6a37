# shellcheck shell=bash disable=SC2154
# The part of `run --guest`: the guest g1 takes the tests' Pods.
source "$here/../../e2e/guests/lab.sh"

add_guest() {
  start_guest g1 "$images"/*.tar
  on n1 kubus apply -f "$here/to_guest.yaml" >/dev/null
  record_pods >"$work/pods" &
}

# Prints a line for each change of a Pod. The server ends a watch after a while.
record_pods() {
  while on n1 kubectl --kubeconfig "$work/n1/kubeconfig" get pods --all-namespaces --watch \
    -o 'jsonpath={.metadata.uid} {.spec.nodeName} {.status.containerStatuses[*].containerID}{"\n"}' 2>/dev/null; do :; done
}

# Counts the Pods that got a container. Fails if the guest had none.
report_pods() {
  awk 'NF > 2 && !seen[$1]++ { all++; guest += $2 == "g1" }
    END { printf "%d of %d Pods ran on the guest\n", guest, all; exit !guest }' "$work/pods"
}
