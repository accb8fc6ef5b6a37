# shellcheck shell=bash
# Creates and inspects Pods with the test image.
# pod NAME SCRIPT [CONTAINER-FIELDS [SPEC-FIELDS]]: creates a Pod. The fields are entries of a YAML flow mapping.
pod() {
  kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1, labels: {app: ${1%-*}}}
spec: {restartPolicy: Never, terminationGracePeriodSeconds: 0, ${4:+$4,}
       containers: [{name: c, image: kubus.local/web:1, ${3:+$3,} command: [sh, -c, '$2']}]}
YAML
}
running() { for name in "$@"; do eventually 60 Running kubus get pod "$name"; done; }
# inside POD SCRIPT
inside() { kubus exec "$1" -- sh -c "$2"; }
# value KIND/NAME JQ-FILTER
value() { kubus get "$1" -o json | jq -r "$2"; }
