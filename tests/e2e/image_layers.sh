#!/usr/bin/env bash
# Containers get the true files of their images after a power cut, whenever it comes, and spoiled layers are unpacked again.
[[ -n ${LAB:-} ]] || exec "$(dirname "$0")/life/in-lab" "$0"
source "$(dirname "$0")/lib.sh"
KUBUS_STATE=$LAB/disks/m1/state
kubus() { on m1 kubus "$@"; }
trap 'kubus down --force >/dev/null 2>&1; rm -rf "$work"' EXIT

# image NAME [OPTION OF THE IMPORT…]: imports an image with a layer of its own, whose file /page has the name.
image() {
  echo "$1" >"$work/page"
  "$bin/kubus-image" --name "kubus.local/$1:1" --add "$(command -v busybox)=/bin/busybox" --add "$work/page=/page" -o "$LAB/$1.tar" >/dev/null
  kubus image import "$LAB/$1.tar" "${@:2}" >/dev/null
}
# pod NAME IMAGE [MORE OF THE SPEC] [MORE OF THE CONTAINER]
pod() {
  kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {${3:-} terminationGracePeriodSeconds: 0,
    containers: [{${4:-} name: c, image: '$2', command: [/bin/busybox, sleep, '1000']}]}}"
}
# serves POD [TEXT FILE]
serves() { eventually 90 "${2:-$1}" kubus exec "$1" -- /bin/busybox cat "${3:-/page}"; }
boot() {
  power_cut m1
  power_on m1
  kubus up >/dev/null
}
layers() { find "$KUBUS_STATE"/containerd/root/*.overlayfs/snapshots -name page "$@"; }

power_on m1
kubus up --schedulable >/dev/null
image imported
image pushed -n default
image volume
pod imported kubus.local/imported:1 'volumes: [{name: v, image: {reference: "kubus.local/volume:1"}}],' 'volumeMounts: [{name: v, mountPath: /v}],'
pod pushed cluster.kubus.local/default/pushed:1
serves imported
serves pushed
synced=$(layers)

say "a power cut just after the first use of images, and between the unpacking and the first use of another"
image unused
boot
pod unused kubus.local/unused:1
for name in imported pushed unused; do serves $name; done
serves imported volume /v/page
for file in $synced; do test -s "$file"; done

say "an earlier release has left spoiled layers, and no list of synced ones: no running container ends"
layers -exec truncate -s 0 {} +
rm "$KUBUS_STATE/kubelet/synced-layers"
container=$(field imported status.containerStatuses.0.containerID)
kubus up --restart >/dev/null
pod volume kubus.local/volume:1
serves volume
equal "$container" field imported status.containerStatuses.0.containerID
equal "" kubus exec imported -- /bin/busybox cat /page

say "their layers are unpacked again at the next boot, and an image that lacks a download is pulled again"
digest=$(tar -xOf "$LAB/pushed.tar" index.json | jq -r '.manifests[0].digest')
layer=$(tar -xOf "$LAB/pushed.tar" "blobs/${digest/://}" | jq -r '.layers[0].digest')
socket=$(sed -n 's/^  address = "\(.*\)"/\1/p' "$KUBUS_STATE/containerd/config.toml")
on m1 ctr -a "$socket" -n k8s.io content rm "$layer" >/dev/null
boot
for name in imported pushed unused volume; do serves $name; done
say passed
