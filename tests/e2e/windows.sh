#!/usr/bin/env bash
# A simulated Linux node and a simulated Windows node get only the Pods that fit them.
source "$(dirname "$0")/lib.sh"
linux=hollow-0 windows=hollow-1

refuse "can't be more than --hollow" kubus up --hollow 1 --hollow-windows 2
kubus up --hollow 2 --hollow-windows 1 --api-port 0 --bus-port 0 >/dev/null
expect '"operatingSystem": "windows"' kubus get node $windows -o json

containers='containers: [{name: c, image: i}]'
# pod NAME FIELDS, daemons NAME FIELDS: with these fields in the Pod's spec.
pod() { printf 'apiVersion: v1\nkind: Pod\nmetadata: {name: %s}\nspec: {%s, %s}\n' "$1" "$containers" "$2" | kubus create -f - >/dev/null; }
daemons() {
  kubus create -f - >/dev/null <<YAML
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template: {metadata: {labels: {app: $1}}, spec: {$containers, $2}}
YAML
}
# places APP: "[NODE PHASE, …]" of its Pods.
places() { kubus get pods -l "app=$1" -o json | jq -r '"[" + ([.items[] | "\(.spec.nodeName) \(.status.phase)"] | sort | join(", ")) + "]"'; }

say "Pods that name no system wait for a Linux node"
kubus cordon $linux >/dev/null
pod plain ''
pod by-os 'os: {name: windows}, hostPID: false, securityContext: {sysctls: [], windowsOptions: {runAsUserName: NT AUTHORITY\SYSTEM}}'
pod by-selector 'nodeSelector: {kubernetes.io/os: windows}'
for name in by-os by-selector; do
  eventually 20 Running field $name status.phase
  expect $windows field $name spec.nodeName
done
eventually 20 "had another operating system" field plain status.conditions
kubus uncordon $linux >/dev/null
eventually 20 $linux field plain spec.nodeName

say "DaemonSets"
daemons plain ''
daemons by-os 'os: {name: windows}'
daemons both 'affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [
    {matchExpressions: [{key: kubernetes.io/os, operator: In, values: [linux, windows]}]}]}}}'
eventually 20 "[$linux Running, $windows Running]" places both
eventually 20 "[$linux Running]" places plain
eventually 20 "[$windows Running]" places by-os

say "nodes reject Pods for the other system, and correct their label"
pod on-linux "nodeName: $linux, os: {name: windows}"
pod on-windows "nodeName: $windows, os: {name: linux}"
pod selects "nodeName: $windows, nodeSelector: {kubernetes.io/os: linux}"
for name in on-linux on-windows; do eventually 20 PodOSNotSupported field $name status.reason; done
eventually 20 NodeAffinity field selects status.reason
expect Failed field on-linux status.phase
kubus label node $windows kubernetes.io/os=linux --overwrite >/dev/null
eventually 20 $windows kubus get nodes -l kubernetes.io/os=windows

say "fields that the system lacks"
refuse "spec.hostPID: Forbidden" pod bad 'os: {name: windows}, hostPID: true'
refuse "securityContext.fsGroup: Forbidden" daemons bad 'os: {name: windows}, securityContext: {fsGroup: 1}'
refuse "NetBIOS or DNS name" pod bad 'securityContext: {windowsOptions: {runAsUserName: a|b\user}}'
say "ok"
