#!/usr/bin/env bash
# Three members and a node of 0.2.0 or later are upgraded while they run a Compose project, a Subscription and two Guards. No Pod
# restarts, no request fails, the Subscription misses no change, and both Guards finish correctly.
# usage: KUBUS_BIN=… released_project.sh DIR     where tests/release/released/build has built f0d876ce, 088b5a40 or 5827a5c6
old=$(realpath "${1:?"usage: $0 DIR"}")/build
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/plane.sh"
a() { on a kubus "$@"; }
compose() { a compose -f "$work/compose.yaml" "$@"; }
visit() { on user curl -fsS -m 5 -H "Host: notes.example" "http://10.77.0.4$1"; }
containers() { a get pods "$@" -o json | jq -c '.items[] | [.metadata.uid, (.status.containerStatuses[] | .containerID, .restartCount)]'; }
guard_state() { a get guards -n "$1" -o json | jq -r '.items[].status.state'; }
# release NAMESPACE COMMAND [OPTION…]: a Pod that runs the command before it serves.
release() {
  a apply -n "$1" -f - "${@:3}" >>"$work/$1.out" 2>&1 <<YAML
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
  spec: {terminationGracePeriodSeconds: 0, volumes: [{name: gate, hostPath: {path: $work/gate}}], containers: [{name: c, image: "kubus.local/web:1",
    volumeMounts: [{name: gate, mountPath: /gate}], startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 900},
    command: [sh, -c, "$2; exec httpd -f -p 8080 -h /www"]}]}}}}
YAML
}
running_pods() { a get pods -n "$1" | grep -c Running; }
all_delivered() { diff /dev/null <(grep -owFf "$work/acknowledged" "$work/messages" | sort -u | comm -13 - <(sort "$work/acknowledged")) && echo yes; }
end_user() { processes_of user | xargs -r kill; }

make_plane
trap 'end_lab end_user' EXIT
for host in a b c n; do bin=$old/bin install_on $host; done
start_plane --ingress on
a image import "$old/images/web.tar" >/dev/null

step "a Compose project, whose site fetches each page from its second service"
cat >"$work/compose.yaml" <<'YAML'
name: notes
services:
  files:
    image: kubus.local/web:1
    entrypoint: [httpd, -f, -p, "8080", -h, /data]
    volumes: ["data:/data"]
  site:
    image: kubus.local/web:1
    entrypoint: [nc, -ll, -p, "8080", -e, /bin/nc, files, "8080"]
    depends_on: [files]
volumes: {data: {}}
YAML
compose up
a exec -n notes deployment/files -- sh -c 'echo uploaded >/data/note'
a apply -n notes -f - >/dev/null <<YAML
{apiVersion: v1, kind: Service, metadata: {name: front}, spec: {ports: [{port: 8080}],
  selector: $(a get deployment site -n notes -o json | jq -c .spec.selector.matchLabels)}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: front}, spec: {rules: [{host: notes.example, http: {paths: [
  {path: /, pathType: Prefix, backend: {service: {name: front, port: {number: 8080}}}}]}}]}}
YAML
eventually 60 uploaded visit /note

step "a Subscription, and the Guards of a good and a bad release"
on user python3 "$here/../http_sink.py" 8080 "$work/messages" --address 10.77.0.5 &
a subscribe configmaps --webhook http://10.77.0.5:8080/
mkdir "$work/gate"
declare -A outcomes=([good]=true [bad]="exit 1")
for ns in good bad; do
  a apply -f - >/dev/null <<<"{apiVersion: v1, kind: Namespace, metadata: {name: $ns}}"
  release $ns true
  a rollout status -n $ns deployment/web --timeout 120 >/dev/null
  release $ns "until [ -e /gate/open ]; do sleep 1; done; ${outcomes[$ns]}" --guard 3m &
  eventually 60 2 running_pods $ns
done

step "the upgrade"
containers -A >"$work/containers"
equal 6 grep -c containerd:// "$work/containers"
project=$(containers -n notes)
start_load user http://10.77.0.4/note notes.example
start_writes
install_on b
on b kubus upgrade
stop_writes
a upgrade | expect 4 grep -c "up to date"
diff "$work/containers" <(containers -A)
for ns in good bad; do equal Watching guard_state $ns; done

step "the Guards finish, and an unchanged project stays as it is"
touch "$work/gate/open"
compose up
eventually 60 yes all_delivered
eventually 300 Reverted guard_state bad
eventually 300 Kept guard_state good
lacks "exit 1" a get deployment web -n bad -o yaml
equal "$project" containers -n notes
stop_load
expect ", 0 failed" echo "$verdict"
equal uploaded visit /note
step ok
