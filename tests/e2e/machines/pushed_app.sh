# shellcheck shell=bash
# An application from a pushed image, for a lab whose control plane is on the machine a.
: "${bin:?}" "${work:?}"
web=cluster.kubus.local/shop/web

# archive NAME VERSION: writes $work/image.tar, whose containers have that variable.
archive() {
  "$bin/kubus-image" --name "$1" --add "$(command -v busybox)=/bin/busybox" --add @busybox=/bin/sleep --env "VERSION=$2" \
    --entrypoint /bin/sleep -o "$work/image.tar"
}
# push TAG VERSION
push() {
  archive "web:$1" "$2"
  on a kubus image import "$work/image.tar" -n shop >/dev/null
}
# deploy TAG [NODE]
deploy() {
  on a kubus apply -f - >/dev/null <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {nodeName: "${2:-}", terminationGracePeriodSeconds: 0, containers: [{name: c, image: "$web:$1", args: ["1000"]}]}
YAML
}
# runs VERSION HOST [OPTION…]
runs() { eventually 90 "VERSION=$1" on "$2" kubus exec "${@:3}" -n shop deployment/web -- busybox env; }
