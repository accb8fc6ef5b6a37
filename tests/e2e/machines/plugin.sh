#!/usr/bin/env bash
# With --network none, a node waits for the CNI plugin that a DaemonSet installs. Needs root.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"

make_lab
make_network lan
make_host a
connect a eth0 lan 10.77.0.1/24
on a ip route add default via 10.77.0.254
# The machine's own directories stay as they are.
on a mount -t tmpfs opt /opt
mkdir -p "$work/etc" "$work/changes"
on a mount -t overlay -o "lowerdir=/etc,upperdir=$work/etc,workdir=$work/changes" etc /etc
on a sh -c 'mkdir -p /etc/cni && mount -t tmpfs cni /etc/cni' # podman has a configuration there
export KUBUS_STATE=$work/a
kubus() { on a "$bin/kubus" "$@"; }

say "the node says what it waits for"
expect "a is NotReady until you install a network plugin" kubus up --network none
expect "no CNI plugin has written a valid configuration to /etc/cni/net.d" kubus get node a -o json
expect NotReady kubus get nodes
refuse "--network" kubus up --network auto

say "a plugin that runs as a Pod makes it ready"
kubus image import "$bin/../images/web.tar" >/dev/null
kubus apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: plugin, namespace: kube-system}
spec:
  selector: {matchLabels: {app: plugin}}
  template:
    metadata: {labels: {app: plugin}}
    spec:
      hostNetwork: true
      tolerations: [{operator: Exists}]
      containers:
      - name: c
        image: kubus.local/web:1
        imagePullPolicy: Never
        volumeMounts: [{name: cni, mountPath: /cni}]
        command:
        - /bin/sh
        - -c
        - |
          cat > /cni/10-own.conflist <<'JSON'
          {"cniVersion": "0.4.0", "name": "own", "plugins": [{"type": "bridge", "bridge": "own0", "isGateway": true,
           "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.244.0.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}}]}
          JSON
          exec sleep 10000
      volumes: [{name: cni, hostPath: {path: /etc/cni/net.d}}]
---
apiVersion: v1
kind: Pod
metadata: {name: web}
spec: {containers: [{name: c, image: "kubus.local/web:1", imagePullPolicy: Never, command: [sleep, "1000"]}]}
YAML
eventually 60 "a      Ready" kubus get nodes
eventually 60 Running kubus get pod web
expect own0 on a ip route get "$(field web status.podIP)"
expect "a is Ready" kubus up
say "ok"
