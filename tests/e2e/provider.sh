#!/usr/bin/env bash
# The example of a cloud provider describes this machine, balances connections to a Service, creates a volume, and reports that the machine is gone.
# Skipped unless python3 with venv and its packages are available.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
examples=$(cd "$(dirname "$0")/../../compose/examples/python" && pwd)
"$(dirname "$0")/client_drivers/python/install" "$work/installed" >"$work/pip.log" 2>&1 ||
  { say "skipped: packages cannot be had"; tail -n 3 "$work/pip.log"; exit 77; }

# This name means a vendor's cloud controller, until a User may answer for it.
kubus up --api-port 0 --bus-port 0 --cloud-provider external >/dev/null
node=$(kubus get nodes -o name | sed 's,.*/,,')
node_json() { kubus get node "$node" -o json; }
expect node.cloudprovider.kubernetes.io/uninitialized node_json

say "the provider describes the machine"
kubus user create metal --local --may provider:external --out "$work/metal.json" >/dev/null
machines() { printf '%s' "$1" >"$work/machines.new" && mv "$work/machines.new" "$work/machines.json"; }
this="\"$node\": {\"region\": \"europe\", \"zone\": \"rack-1\", \"instanceType\": \"small\", \"externalIP\": \"198.51.100.7\"}"
machines "{$this}"
mkdir "$work/shared"
serve() { exec "$work/installed/venv/bin/python" "$examples/provider.py" --credentials "$work/metal.json" --inventory "$work/machines.json" --address 127.0.0.9 --volumes "$work/shared"; }
serve >"$work/provider.log" 2>&1 &
provider=$!
eventually 30 "metal://$node" node_json
for text in '"topology.kubernetes.io/zone": "rack-1"' '"node.kubernetes.io/instance-type": "small"'; do
  eventually 20 "$text" node_json
done
eventually 20 198.51.100.7 node_json
lacks uninitialized node_json

say "a Service gets a load balancer"
reloads() { grep -c "Reloaded server" "$KUBUS_STATE/logs/nats-server.log"; }
reloaded=$(reloads)
address=$(node_json | python3 -c "import json,sys; print([a['address'] for a in json.load(sys.stdin)['status']['addresses'] if a['type']=='InternalIP'][0])")
python3 -u -m http.server 0 --bind "$address" --directory "$examples" >"$work/backend.log" 2>/dev/null &
eventually 30 "(http://" cat "$work/backend.log"
port=$(sed -n 's/.* port \([0-9]*\) .*/\1/p' "$work/backend.log")
kubus apply -f - >/dev/null <<YAML
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: LoadBalancer
  ports: [{port: 8090, targetPort: $port}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web-1, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
endpoints: [{addresses: [$address]}]
ports: [{port: $port}]
YAML
eventually 20 127.0.0.9 kubus get service web
get() { curl -sS -m 3 http://127.0.0.9:8090/requirements.txt; }
eventually 10 clients/python get

say "the provider is restarted"
kill "$provider"
wait "$provider" || true
eventually_gone 20 get
serve >>"$work/provider.log" 2>&1 &
provider=$!
kubus annotate service web example.org/changed=yes >/dev/null
eventually 40 clients/python get
equal "$reloaded" reloads # one would drop the reply that the provider is about to send

say "the load balancer is deleted with the Service"
kubus delete service web >/dev/null
eventually_gone 10 kubus get service web
eventually_gone 20 get

say "a Pod writes to a volume of the provider, which is deleted with its claim"
kubus image import "$bin/../images/web.tar" >/dev/null
cat >"$work/volume.yaml" <<'YAML'
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: metal}
provisioner: kubus.io/external
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  restartPolicy: Never
  containers: [{name: c, image: "kubus.local/web:1", args: [-c, echo written >/data/note], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: metal, accessModes: [ReadWriteMany], resources: {requests: {storage: 1Mi}}}
YAML
kubus apply -f "$work/volume.yaml" >/dev/null
eventually 60 Succeeded field writer status.phase
volume=$(kubus get pvc data -o json | jq -r .spec.volumeName)
expect written cat "$work/shared/$volume/note"
kubus delete -f "$work/volume.yaml" >/dev/null
eventually_gone 20 kubus get pv "$volume"
refuse "No such file" ls "$work/shared/$volume"

say "a machine ceases to exist"
machines "{$this, \"spare\": {}}"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Node
metadata: {name: spare}
YAML
eventually 20 metal://spare kubus get node spare -o json
machines "{$this}"
eventually_gone 20 kubus get node spare
expect Ready kubus get node "$node"

say "the name keeps its meaning without the User"
expect deleted kubus delete user metal
eventually 10 gone eval 'grep -rqs provider:external "$KUBUS_STATE"/bus/*.json || echo gone'
expect created kubus create -f - <<<'{apiVersion: v1, kind: Service, metadata: {name: late}, spec: {type: LoadBalancer, ports: [{port: 80}]}}'
eventually 10 load-balancer-cleanup kubus get service late -o json
say "ok"
