#!/usr/bin/env bash
# `kubus` on a laptop: another network namespace that reaches only the API's port, without root or a state directory, as a user with
# `edit` in one namespace. And which cluster a verb chooses. Needs root.
web=${KUBUS_BIN:?}/../images/web.tar
[[ $EUID == 0 && -e $web ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network
start_node --name remote --listen 192.0.2.10 --api-port 6443
kubus image import "$web" >/dev/null

home=$work/laptop
mkdir -p "$home/.kube"
chmod 755 "$work"
cp "$bin/kubus" "$home/kubus"
[[ ! -d $bin/kubus-bundle ]] || cp -a "$bin/kubus-bundle" "$home"
mount -t tmpfs none "$(mkdir "$work/net" && echo "$work/net")"
touch "$work/net/laptop"
unshare --net="$work/net/laptop" true
inside=(nsenter --net="$work/net/laptop")
ip link add cable type veth peer name eth0 netns "$work/net/laptop"
ip link set cable master outside up
"${inside[@]}" sh -c 'ip link set lo up; ip address add 192.0.2.20/24 dev eth0; ip link set eth0 up
  nft "add table ip t; add chain ip t out { type filter hook output priority 0; }; add rule ip t out oif eth0 tcp dport != 6443 reject"'
trap 'rc=$?; umount -l "$work/net"; (exit $rc) && cleanup || cleanup' EXIT
laptop=("${inside[@]}" setpriv --reuid 65534 --regid 65534 --clear-groups env -i -C "$home" HOME="$home" ./kubus)
ann() { "${laptop[@]}" "$@"; }

echo '{apiVersion: v1, kind: Namespace, metadata: {name: shop}}' | kubus apply -f - >/dev/null
kubus user create ann --role edit -n shop --kubeconfig "$home/.kube/config" >/dev/null
cp "$KUBUS_STATE/kubeconfig" "$home/admin.yaml"
chown -R 65534 "$home"

say "objects, in the context's namespace and with the user's permissions"
ann apply -f - >/dev/null <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - {name: c, image: "kubus.local/web:1", command: [sh, -c, "echo served >/www/index.html; echo up; exec httpd -f -p 8080 -h /www"]}
YAML
ann rollout status deployment/web --timeout 60s >/dev/null
expect web- ann get pods
expect web- ann describe deployment web
expect web- ann watch
refuse 'User "ann" cannot list' ann get pods -n default
expect Ready ann get nodes --kubeconfig admin.yaml
equal "nothing found" sh -c "'$bin/kubus' get nodes -l no=such 2>&1"
refuse "cannot audit the whole cluster" ann audit

say "other addresses of the API"
sed 's|server: .*|server: https://192.0.2.10:1|' "$home/.kube/config" >"$home/moved.yaml"
refuse "can't connect" ann get pods --kubeconfig moved.yaml
expect web- ann get pods --kubeconfig moved.yaml --server https://192.0.2.10:6443
expect Ready kubus get nodes --server https://192.0.2.10:6443
sed -i 's|^\( *\)cluster: remote$|\1servers: ["https://192.0.2.10:1", "https://192.0.2.10:6443"]|' "$home/moved.yaml"
expect web- ann get pods --kubeconfig moved.yaml

say "containers"
eventually 10 up ann logs deployment/web
head -c 2000000 /dev/urandom >"$work/big"
# shellcheck disable=SC2094 # both only read it
ann exec -i deployment/web -- cat <"$work/big" | cmp - "$work/big"
rc=0
ann exec deployment/web -- sh -c 'exit 7' || rc=$?
equal 7 echo "$rc"
eventually 30 web- ann top pods
refuse "cannot list" ann top nodes
echo '{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 81, targetPort: 8080}]}}' |
  ann apply -f - >/dev/null
"${laptop[@]}" port-forward service/web 9000:81 >"$work/forward" 2>&1 &
forward=$!
fetch() { "${inside[@]}" curl -sS -m 5 http://127.0.0.1:9000/; }
eventually 10 served fetch

say "history, in the user's name; events and forwarding continue after a restart of the gateway"
"${laptop[@]}" events deployments -f --since 1 -o json >"$work/events" 2>&1 &
events=$!
eventually 10 web cat "$work/events"
ann label deployment web before=outage >/dev/null
eventually 10 '"before":"outage"' cat "$work/events"
kill_component gateway
kubus annotate deployment web -n shop during=outage >/dev/null
eventually 15 '"during":"outage"' cat "$work/events"
eventually 15 served fetch
kill "$forward"
expect "the connection to the cluster was lost" cat "$work/events"
expect ann ann history deployment web
expect web ann replay --from 1 --speed max

say "following ends with the permission"
kubus delete rolebindings --all -n shop >/dev/null
rc=0
wait "$events" || rc=$?
equal 1 echo "$rc"
expect 'User "ann" cannot watch' cat "$work/events"

say "streams end with their user"
kubus user create bob --role view -n shop --kubeconfig "$home/bob.yaml" >/dev/null
chown 65534 "$home/bob.yaml"
refuse "cannot create" timeout 20 "${laptop[@]}" port-forward deployment/web :8080 --kubeconfig bob.yaml
"${laptop[@]}" logs -f deployment/web --kubeconfig bob.yaml >"$work/log" 2>&1 &
follower=$!
eventually 10 up cat "$work/log"
kubus user delete bob >/dev/null
rc=0
wait "$follower" || rc=$?
equal 1 echo "$rc"
refuse revoked ann get pods --kubeconfig bob.yaml

say "verbs about the machine say that they need it"
refuse "run it on a machine of the cluster" ann status
refuse "run it on a machine of the cluster" ann down --kubeconfig admin.yaml

say "scripts on the machine aren't redirected"
mkdir -p "$work/root/.kubus" "$work/root/.kube"
ln -s "$KUBUS_STATE" "$work/root/.kubus/default"
cp "$home/.kube/config" "$work/root/.kube/config"
cat >"$work/other.yaml" <<'YAML'
{current-context: c, contexts: [{name: c, context: {cluster: k, user: u}}], users: [{name: u}], clusters: [{name: k, cluster: {server: "https://127.0.0.1:1"}}]}
YAML
script=(env -u KUBUS_STATE -u KUBECONFIG HOME="$work/root")
as_ann=KUBECONFIG=$home/.kube/config
expect Ready env "$as_ann" "$bin/kubus" get nodes
expect Ready "${script[@]}" "$as_ann" "$bin/kubus" get nodes --state "$KUBUS_STATE"
expect Ready "${script[@]}" "$bin/kubus" get nodes
expect Ready "${script[@]}" KUBECONFIG="$work/other.yaml" "$bin/kubus" get nodes
expect running "${script[@]}" "$as_ann" "$bin/kubus" status
refuse 'User "ann" cannot list' "${script[@]}" "$as_ann" "$bin/kubus" get nodes
"${script[@]}" KUBECONFIG="$KUBUS_STATE/kubeconfig" "$bin/kubus" label namespace shop by=script >/dev/null
expect '"actor":"admin"' sh -c "'$bin/kubus' events namespace shop --since 1 -o json | tail -n 1"
