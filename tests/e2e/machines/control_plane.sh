#!/usr/bin/env bash
# A control plane on three machines loses its leader, replaces a member, is restarted, and recovers from the loss of its majority.
[[ $EUID == 0 ]] && command -v kubectl >/dev/null || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"

make_plane
start_plane
step "three members and a node"
refuse "this token is for nodes" on user "${join_node[@]}" --control-plane --key "${join_plane[-1]}"
refuse "--key isn't the one" on user "${join_plane[@]:0:9}" wrong
refuse forbidden on user kubectl --server https://$api:6443 --certificate-authority "$work/pki/ca.crt" --token "${join_node[4]}" \
  get --raw "/api/v1/namespaces/kube-system/secrets/bootstrap-token-${join_plane[4]%.*}"
refuse "alert" on n timeout 10 openssl s_client -quiet -connect 10.77.0.1:4226 -cert "$work/n/pki/node.crt" -key "$work/n/pki/node.key" </dev/null
eventually 20 2 followers c
eventually 20 3 sh -c "grep -o tls:// '$work/n/credentials/kubelet:n.json' | wc -l"
eventually 20 control-plane on b kubus get node c
eventually 20 "ok       members" on b sh -c "kubus doctor || true"
on n kubus image import "$bin/../images/web.tar" >/dev/null
as_user create secret generic db --from-literal password=horse >/dev/null
as_user create configmap leak --from-literal password=battery-staple >/dev/null
as_user patch configmap leak -p '{"data":{"password":"changed"}}' >/dev/null
expect "control-plane token" on b kubus secrets rotate --drop-old
for host in b c; do cmp "$work"/{a,$host}/pki/secrets.keys; done
expect "purged from 1" on c kubus purge configmap/leak --path data.password --yes
on user python3 "$here/../http_sink.py" 8080 "$work/taken" --address 10.77.0.5 2>"$work/sink.log" &
end_user() { processes_of user | xargs -r kill; }
trap 'end_lab end_user' EXIT
as_user apply -f - >/dev/null <<<'{apiVersion: kubus.io/v1, kind: Subscription, metadata: {name: load},
  spec: {kinds: [configmaps], labels: load, target: {type: Webhook, url: "http://10.77.0.5:8080", batch: 100}}}'

step "the leader's machine fails"
lost=$(leader a)
alive=$(other "$lost")
start_writes
power_off "$lost"
stop_writes
as_user create deployment web --image kubus.local/web:1 -- /bin/busybox sleep 3600 >/dev/null
eventually 60 1/1 as_user get deployment web
step "a new Pod runs"
expect "$(printf horse | base64)" as_user get secret db -o yaml
eventually 20 "the member $lost doesn't respond" on "$alive" kubus status
refuse "no key was changed, because $lost" on "$alive" kubus secrets rotate

step "it is replaced"
refuse "is this machine" on "$alive" kubus node remove "$alive"
expect removed on "$alive" kubus node remove "$lost" --lost
eventually 20 "two members" on "$alive" kubus status
power_on "$lost"
read -ra join_plane < <(on "$alive" kubus token create --control-plane)
start_writes
expect "member     votes" on "$lost" "${join_plane[@]}"
stop_writes

step "the leader's cable is cut"
cut=$(leader "$alive")
start_writes
cut_cable "$cut" eth0 lan
stop_writes
eventually 20 "Warning" on "$cut" kubus get nodes
expect 503 on "$cut" curl -sko /dev/null -w '%{http_code}' https://127.0.0.1:6443/readyz
plug_cable "$cut" eth0 lan
eventually 30 2 followers "$cut"

step "the leader's gateway hangs"
hung=$(leader "$alive")
gateway=$(jq '.components[] | select(.name == "gateway").pid' "$work/$hung/run/status.json")
kill -STOP "$gateway"
eventually 20 impaired on "$hung" kubus member list
eventually 20 ok as_user --request-timeout 2s get --raw /readyz
eventually 40 2 followers "$hung"

step "one machine after the other restarts"
on user curl -sN --max-time 250 --cacert "$work/pki/ca.crt" --cert "$work/pki/admin.crt" --key "$work/pki/admin.key" \
  "https://$api:6443/api/v1/namespaces?watch=1" >"$work/watch" &
watch=$!
eventually 20 ADDED cat "$work/watch"
start_writes
for host in a b c; do
  on $host kubus up --restart >/dev/null
  eventually 30 "member     votes" on $host kubus up
done
stop_writes
check_writes a
undelivered() { jq -r '.[].data.name' "$work/taken" | sort -u | comm -13 - <(sort "$work/acknowledged") | awk 'END { print ":" NR " undelivered" }'; }
eventually 60 ":0 undelivered" undelivered
wait $watch || { say "FAILED: the watch didn't end regularly, but with curl's exit code $?"; exit 1; }
refuse "" grep -ral battery-staple "$work"/[abc]/store
expect consistent on b kubus store check
as_user get events --field-selector involvedObject.name=n,reason=NodeNotReady 2>&1 | expect "No resources" cat

step "the majority is lost"
refuse "the store works" on c kubus member recover --yes
eventually 20 "$(tail -n 1 "$work/acknowledged")" on c kubus get configmaps -l load
power_off a
power_off b
refuse majority on c kubus label node n a=b &
refused=$!
eventually 20 Warning on c kubus get nodes
equal 1 grep -c Warning < <(on c kubus get nodes,pods,services 2>&1)
expect Warning as_user --server https://10.77.0.3:6443 get nodes
refuse "no majority" on c kubus status
expect "is cut off" on c kubus why
wait $refused
expect "only member" on c kubus member recover --yes
check_writes c
eventually 30 "was restored to revision" on c kubus get events -n kube-system
eventually 20 scaled as_user scale deployment web --replicas 2
eventually 60 2/2 as_user get deployment web

step "former members stop"
for host in a b; do
  power_on $host
  on $host kubus up --wait 0 >/dev/null
done
for host in a b; do
  eventually 30 "recovered or restored on c" cat "$work/$host/control-plane/removed"
  refuse "no longer part of the control plane" on $host kubus up
done
expect "n labeled" as_user label node n recovered=yes
step "ok"
