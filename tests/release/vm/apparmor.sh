#!/usr/bin/env bash
# AppArmor: the runtime's profile, one of the node, none, and the errors for a missing profile or parser.
source "$(dirname "$0")/lib.sh"
profile() { echo "securityContext: {appArmorProfile: {type: $1${2:+, localhostProfile: $2}}}"; }
label() { inside "$1" "cat /proc/1/attr/current"; }
waiting() { value "pod/$1" .status.containerStatuses[0].state.waiting.message; }
# load NAME: loads a profile that denies writing below /tmp.
load() { apparmor_parser --skip-cache <<<"profile $1 flags=(attach_disconnected) { file, signal, unix, deny /tmp/** w, }"; }

start_node_with_image
load read-only

say "profiles of Pods and containers"
pod plain "sleep 1000"
pod default "sleep 1000" "$(profile RuntimeDefault)"
pod own "sleep 1000" "" "$(profile Localhost read-only)"
pod exempt "sleep 1000" "$(profile Unconfined)" "$(profile Localhost read-only)"
running plain default own exempt
equal "cri-containerd.apparmor.d (enforce)" label plain
equal "cri-containerd.apparmor.d (enforce)" label default
equal "read-only (enforce)" label own
equal unconfined label exempt
refuse "Permission denied" inside own "echo > /tmp/x"
inside exempt "echo > /tmp/x"

say "a confined container receives the signal to stop"
pod polite 'trap "echo caught; exit" TERM; echo ready; while :; do sleep 0.2; done' \
  "livenessProbe: {exec: {command: [sh, -c, '! [ -e /end ]']}, periodSeconds: 2, timeoutSeconds: 10, failureThreshold: 1, terminationGracePeriodSeconds: 20}"
eventually 60 ready kubus logs polite
inside polite "echo > /end"
eventually 30 caught kubus logs polite

say "a Pod waits for its profile"
pod early "sleep 1000" "$(profile Localhost late)"
eventually 20 "the profile \"late\" isn't loaded on this node" waiting early
load late
running early
equal "late (enforce)" label early

say "without Debian's package apparmor, only Pods that name a profile are refused"
kubus down --force >/dev/null
rm /usr/sbin/apparmor_parser
start_node
pod bare "sleep 1000"
pod refused "sleep 1000" "$(profile RuntimeDefault)"
running bare
equal unconfined label bare
eventually 20 "apt-get install apparmor" waiting refused
say ok
