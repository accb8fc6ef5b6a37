#!/usr/bin/env bash
# Settings of Pods on containerd: users, groups, capabilities, host names, limits, volumes, tokens and access to the API; and errors for
# unsupported ones.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"
images=$bin/../images

# words POD: prints the termination message of its first container.
words() { field "$1" status.containerStatuses.0.state.terminated.message; }
# run NAME SPEC SCRIPT [CONTAINER-FIELDS]: creates a Pod; the script's output becomes the termination message.
run() {
  python3 - "$@" <<'PY' >"$work/pod.json"
import json, sys
name, spec, script = sys.argv[1:4]
more = json.loads(sys.argv[4]) if len(sys.argv) > 4 else {}
c = {"name": "c", "image": "kubus.local/web:1", "imagePullPolicy": "Never",
     "command": ["sh", "-c", "(" + script + ") > /dev/termination-log 2>&1"]}
c.update(more)
pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}},
       "spec": {"restartPolicy": "Never", "terminationGracePeriodSeconds": 1, "containers": [c]}}
pod["spec"].update(json.loads(spec))
print(json.dumps(pod))
PY
  kubus apply -f "$work/pod.json" >/dev/null
}
# ends NAME TEXT…: the Pod succeeds, and its termination message contains each text.
ends() {
  local pod=$1 text
  shift
  eventually 40 '"phase": "Succeeded"' kubus get pod "$pod" -o json
  for text in "$@"; do expect "$text" words "$pod"; done
}
api() { curl -sS -m 5 --cacert "$KUBUS_STATE/pki/ca.crt" -H "Authorization: Bearer $1" "https://$address:$port$2"; }

start_node
expect imported kubus image import "$images/web.tar"
address=$(kubus get nodes -o json | python3 -c "import json,sys; print([a['address'] for a in json.load(sys.stdin)['items'][0]['status']['addresses'] if a['type']=='InternalIP'][0])")
port=$(sed -n 's/.*"apiPort":\([0-9]*\).*/\1/p' "$KUBUS_STATE/config.json")

# It is measured within 10 s: the last section checks the result.
run full '{"volumes":[{"name":"v","emptyDir":{"sizeLimit":"1Mi"}}]}' 'busybox dd if=/dev/zero of=/v/x bs=1M count=3; busybox sleep 1000' \
  '{"volumeMounts":[{"name":"v","mountPath":"/v"}]}'

say "users, groups and capabilities"
run user '{"securityContext":{"runAsUser":1000,"runAsGroup":3000,"fsGroup":2000,"supplementalGroups":[4000]},"volumes":[{"name":"v","emptyDir":{}}]}' \
  'id; ls -ldn /v; echo x > /v/x; ls -ln /v/x; touch /x; ls -lLn /var/run/secrets/kubernetes.io/serviceaccount/token; busybox head -c 3 /var/run/secrets/kubernetes.io/serviceaccount/token; busybox grep -E "CapEff|NoNewPrivs|Seccomp:" /proc/self/status' \
  '{"volumeMounts":[{"name":"v","mountPath":"/v"}],"securityContext":{"allowPrivilegeEscalation":false,"readOnlyRootFilesystem":true,"capabilities":{"drop":["ALL"]}}}'
run caps '{}' 'busybox grep CapBnd /proc/self/status; busybox cat /proc/keys | busybox wc -c; busybox cat /proc/1/oom_score_adj' \
  '{"securityContext":{"capabilities":{"drop":["ALL"],"add":["NET_ADMIN"]}},"resources":{"limits":{"cpu":"100m","memory":"32Mi"}}}'
run plain '{}' 'busybox ip link add dummy0 type dummy; echo written >/x; cat /x' '{"securityContext":{"privileged":false,"readOnlyRootFilesystem":false}}'
run root '{"securityContext":{"runAsNonRoot":true}}' 'id'
run sysctl '{"securityContext":{"sysctls":[{"name":"net.ipv4.ip_unprivileged_port_start","value":"79"}]}}' 'busybox cat /proc/sys/net/ipv4/ip_unprivileged_port_start'
run unsafe '{"securityContext":{"sysctls":[{"name":"kernel.msgmax","value":"1"}]}}' 'id'
run sandboxed '{"securityContext":{"seccompProfile":{"type":"RuntimeDefault"}}}' 'busybox grep Seccomp: /proc/self/status'
ends user "uid=1000" "gid=3000" "2000" "4000" "drwxrwsrwx" "2000" "Read-only file system" "CapEff:	0000000000000000" "NoNewPrivs:	1" "-rw-r-----" eyJ
ends caps "CapBnd:	0000000000001000"
ends plain "Operation not permitted" written
ends sysctl 79
ends sandboxed "Seccomp:	2"
eventually 20 "runAsNonRoot is set, and the container would run as root" kubus get pod root -o json
expect CreateContainerConfigError kubus get pod root -o json
eventually 20 "the sysctl kernel.msgmax isn't in the list of safe sysctls" kubus get pod unsafe -o json

say "a container is stopped with its own signal"
run signal '{"os":{"name":"linux"},"terminationGracePeriodSeconds":20}' '' \
  '{"command":["sh","-c","trap \"echo caught > /dev/termination-log; exit 0\" USR1; echo > /ready; while true; do busybox sleep 0.1; done"],"lifecycle":{"stopSignal":"SIGUSR1"},"livenessProbe":{"exec":{"command":["sh","-c","! [ -e /ready ]"]},"periodSeconds":1,"failureThreshold":1}}'
ends signal caught
expect SIGUSR1 field signal status.containerStatuses.0.stopSignal

say "host names"
run names '{"hostname":"boss","subdomain":"team","setHostnameAsFQDN":true,"hostAliases":[{"ip":"192.0.2.77","hostnames":["far","away"]}],"dnsPolicy":"None","dnsConfig":{"nameservers":["192.0.2.53"],"searches":["a.example"],"options":[{"name":"ndots","value":"3"}]}}' \
  'busybox hostname; busybox cat /etc/hosts /etc/resolv.conf'
ends names "boss.team.default.svc.cluster.local" "192.0.2.77	far	away" "nameserver 192.0.2.53" "search a.example" "options ndots:3"

say "volumes"
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: texts}
data: {one: "first", two: "second"}
---
apiVersion: v1
kind: Secret
metadata: {name: keys}
stringData: {key: "hidden"}
YAML
run volumes '{"volumes":[{"name":"mem","emptyDir":{"medium":"Memory","sizeLimit":"1Mi"}},{"name":"t","configMap":{"name":"texts","items":[{"key":"one","path":"a/b","mode":256}]}},{"name":"s","secret":{"secretName":"keys"}},{"name":"d","downwardAPI":{"items":[{"path":"labels","fieldRef":{"fieldPath":"metadata.labels"}},{"path":"cpu","resourceFieldRef":{"containerName":"c","resource":"limits.cpu","divisor":"1m"}}]}},{"name":"e","emptyDir":{}}]}' \
  'busybox df -k /mem | busybox tail -n 1; busybox dd if=/dev/zero of=/mem/big bs=1k count=2000 2>&1; cat /t/a/b; ls -lL /t/a/b; echo; cat /s/key; echo; cat /d/labels; echo; cat /d/cpu; echo; echo y > /s/no; busybox pwd; echo written here > here; cat /all/deep/er/here' \
  '{"env":[{"name":"WHERE","value":"deep/er"}],"workingDir":"/e","resources":{"requests":{"cpu":"100m"},"limits":{"cpu":"1500m"}},"volumeMounts":[{"name":"mem","mountPath":"/mem"},{"name":"t","mountPath":"/t"},{"name":"s","mountPath":"/s"},{"name":"d","mountPath":"/d"},{"name":"e","mountPath":"/all"},{"name":"e","mountPath":"/e","subPathExpr":"$(WHERE)"}]}'
ends volumes tmpfs "written here" "1024" "No space left" "first" "-r--------" "hidden" 'app="volumes"' "1500" "Read-only file system" "/e"
uid=$(field volumes metadata.uid)
eventually 20 gone sh -c "grep -F $uid /proc/self/mounts || echo gone"

say "a running Pod receives changes of its ConfigMap"
run follows '{"volumes":[{"name":"t","configMap":{"name":"texts"}}]}' \
  'until busybox grep -q later /t/one; do sleep 0.2; done; cat /t/one' '{"volumeMounts":[{"name":"t","mountPath":"/t"}]}'
eventually 30 Running kubus get pod follows
kubus apply -f - >/dev/null <<<'{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"texts"},"data":{"one":"later"}}'
ends follows later

say "access to the API: address, CA and token"
run client '{"volumes":[{"name":"host","hostPath":{"path":"/"}}]}' \
  'cd /var/run/secrets/kubernetes.io/serviceaccount; cat namespace; echo; env | busybox grep ^KUBERNETES_; busybox mkdir -p /host'"$work"'/pod; busybox cp token ca.crt /host'"$work"'/pod/
   busybox chroot /host curl -sS -m 5 --cacert '"$work"'/pod/ca.crt -H "Authorization: Bearer $(cat token)" https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT/api/v1/namespaces/default/pods' \
  '{"volumeMounts":[{"name":"host","mountPath":"/host"}]}'
api_ip=$(kubus get service kubernetes -o json | sed -n 's/.*"clusterIP": "\([^"]*\)".*/\1/p')
ends client "default" "KUBERNETES_SERVICE_HOST=$api_ip" "KUBERNETES_SERVICE_PORT_HTTPS=443" "KUBERNETES_PORT_443_TCP_ADDR=$api_ip" '"reason":"Forbidden"' "system:serviceaccount:default:default"
run api '{"serviceAccountName":"default"}' 'sleep 1000'
eventually 30 Running kubus get pod api
token=$(cat "$KUBUS_STATE/kubelet/pods/$(field api metadata.uid)"/volumes/kubernetes.io~projected/kube-api-access-*/token)
expect '"gitVersion"' api "$token" /version
expect '"code":403' api "$token" /api/v1/namespaces/default/pods
expect '"code":401' api "x$token" /api/v1/namespaces/default/pods
expect '"code":401' api "" /api/v1/namespaces/default/pods
kubus apply -f - >/dev/null <<<'{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"default","namespace":"default","annotations":{"kubus.io/role":"view"}}}'
expect '"kind":"PodList"' api "$token" /api/v1/namespaces/default/pods
expect '"code":403' api "$token" /api/v1/namespaces/default/secrets
expect deleted kubus delete pod api
eventually 30 '"code":401' api "$token" /api/v1/namespaces/default/pods

say "host namespaces, shared process namespaces, host ports"
hostport=$(python3 -c 'import socket; s=socket.socket(); s.bind(("",0)); print(s.getsockname()[1])')
run host '{"hostNetwork":true,"hostPID":true,"hostAliases":[{"ip":"192.0.2.78","hostnames":["far"]}]}' 'busybox cat /proc/net/dev | busybox tail -n +3 | busybox wc -l; busybox tail -n 1 /etc/hosts; busybox ps | busybox grep -c containerd-shim'
run port '{}' '' '{"command":["sh","-c","echo from a port of the node > /tmp/x && exec httpd -f -p 8080 -h /tmp"],"ports":[{"containerPort":8080,"hostPort":'"$hostport"'}]}'
run shared '{"shareProcessNamespace":true}' 'busybox ps' '{"securityContext":{"privileged":true}}'
run masked '{}' 'busybox wc -c < /proc/timer_list; busybox mount | busybox grep -c "proc/sys.*ro,"'
ends host "192.0.2.78	far"
ends shared /pause
ends masked 0
eventually 30 Running kubus get pod port
eventually 20 "from a port of the node" curl -sS -m 2 "http://$address:$hostport/x"

say "variables"
run variables '{}' 'env' '{"envFrom":[{"prefix":"P_","configMapRef":{"name":"texts"}},{"secretRef":{"name":"none","optional":true}}],"env":[{"name":"NODE","valueFrom":{"fieldRef":{"fieldPath":"spec.nodeName"}}},{"name":"HOSTIP","valueFrom":{"fieldRef":{"fieldPath":"status.hostIP"}}},{"name":"MEM","valueFrom":{"resourceFieldRef":{"resource":"limits.memory"}}},{"name":"K","valueFrom":{"secretKeyRef":{"name":"keys","key":"key"}}},{"name":"BOTH","value":"$(P_one)-$(K)"}]}'
ends variables "P_one=later" "HOSTIP=$address" "MEM=" "BOTH=later-hidden"
run lacks '{}' id '{"envFrom":[{"configMapRef":{"name":"none"}}]}'
eventually 20 'ConfigMap \"none\" doesn' kubus get pod lacks -o json

run file '{"volumes":[{"name":"v","emptyDir":{}}],"initContainers":[{"name":"i","image":"kubus.local/web:1","command":["sh","-c","printf \"A=\\\\047from a file\\\\047\" > /v/env"],"volumeMounts":[{"name":"v","mountPath":"/v"}]}]}' \
  'echo $A' '{"env":[{"name":"A","valueFrom":{"fileKeyRef":{"volumeName":"v","path":"env","key":"A"}}}]}'
ends file "from a file"

say "an image volume; a mount below a generated volume; a subPath for another user; the token in memory"
run mounts '{"securityContext":{"runAsUser":1001},"volumes":[{"name":"image","image":{"reference":"kubus.local/web:1"}},{"name":"e","emptyDir":{}},
    {"name":"d","downwardAPI":{"items":[{"path":"name","fieldRef":{"fieldPath":"metadata.name"}}]}}]}' \
  'ls /image/bin/busybox; echo x > /image/x; echo written > /d/inner/x; cat /d/inner/x; busybox grep serviceaccount /proc/mounts' \
  '{"volumeMounts":[{"name":"image","mountPath":"/image"},{"name":"d","mountPath":"/d"},{"name":"e","mountPath":"/d/inner","subPath":"new"}]}'
ends mounts /image/bin/busybox "Read-only file system" written "serviceaccount tmpfs"

say "mounts that are read-only with what is below them; a restart after an exit code"
mkdir -p "$work/outer/inner"
mount -t tmpfs inner "$work/outer/inner"
run recursive '{"volumes":[{"name":"v","hostPath":{"path":"'"$work"'/outer"}}]}' 'echo x > /v/inner/x; true' \
  '{"volumeMounts":[{"name":"v","mountPath":"/v","readOnly":true,"recursiveReadOnly":"Enabled"}]}'
run rules '{"volumes":[{"name":"v","emptyDir":{}}]}' '[ -e /v/x ] && exit 0; echo > /v/x; exit 42' \
  '{"volumeMounts":[{"name":"v","mountPath":"/v"}],"restartPolicy":"Never","restartPolicyRules":[{"action":"Restart","exitCodes":{"operator":"In","values":[42]}}]}'
ends recursive "Read-only file system"
ends rules
expect 1 field rules status.containerStatuses.0.restartCount
expect deleted kubus delete pod recursive
eventually 20 gone sh -c "grep -F .read-only /proc/self/mounts || echo gone"
expect inner grep -F "$work/outer/inner" /proc/self/mounts
umount "$work/outer/inner"

say "resources of a Pod, and other ones for a running container"
group() { cat "/sys/fs/cgroup/memory/kubus/$1/memory.limit_in_bytes" 2>/dev/null || cat "/sys/fs/cgroup/kubus/$1/memory.max"; }
own_limit() { kubus exec "$@" -- sh -c 'busybox cat /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null || busybox cat /sys/fs/cgroup/memory.max'; }
run whole '{"resources":{"limits":{"cpu":"500m","memory":"48Mi"}}}' 'busybox sleep 1000' \
  '{"env":[{"name":"LIMIT","valueFrom":{"resourceFieldRef":{"resource":"limits.memory"}}}]}'
run starting '{"initContainers":[{"name":"i","image":"kubus.local/web:1","command":["busybox","sleep","1000"],"resources":{"limits":{"memory":"32Mi"}}}]}' true
run sized '{}' 'busybox sleep 1000' '{"resources":{"requests":{"cpu":"50m"},"limits":{"memory":"32Mi"}}}'
eventually 30 Running kubus get pod whole
expect 50331648 group "$(field whole metadata.uid)"
expect 50331648 own_limit whole
expect LIMIT=50331648 kubus exec whole -- busybox env
for limits in '600m 67108864' '200m 41943040'; do
  read -r cpu bytes <<<"$limits"
  amounts="{\"cpu\":\"$cpu\",\"memory\":\"$bytes\"}"
  expect patched kubus patch pod whole --subresource resize -p "{\"spec\":{\"resources\":{\"limits\":$amounts,\"requests\":$amounts}}}"
  eventually 20 "$bytes" field whole status.resources.limits.memory
  expect "$bytes" group "$(field whole metadata.uid)"
  expect "$bytes" own_limit whole
done
amounts='{"cpu":"9999","memory":"64Mi"}'
expect patched kubus patch pod whole --subresource resize -p "{\"spec\":{\"resources\":{\"limits\":$amounts,\"requests\":$amounts}}}"
eventually 20 Infeasible field whole status.conditions
for part in resources.limits allocatedResources; do equal 200m field whole status.$part.cpu; done
eventually 30 33554432 own_limit starting -c i
expect patched kubus patch pod starting --subresource resize -p '{"spec":{"initContainers":[{"name":"i","resources":{"limits":{"memory":"64Mi"}}}]}}'
eventually 20 67108864 own_limit starting -c i
expect InPlacePodVerticalScalingInitContainers kubus get nodes -o json
eventually 30 Running kubus get pod sized
if command -v kubectl >/dev/null; then
  expect patched kubectl --kubeconfig "$KUBUS_STATE/kubeconfig" --cache-dir "$work/cache" patch pod sized --subresource resize \
    -p '{"spec":{"containers":[{"name":"c","resources":{"limits":{"memory":"64Mi"}}}]}}'
  eventually 20 64Mi field sized status.containerStatuses.0.resources.limits.memory
  expect 67108864 own_limit sized
  expect 0 field sized status.containerStatuses.0.restartCount
fi

say "a Pod that exceeds the size of its volume is evicted"
eventually 30 Failed field full status.phase
expect Evicted field full status.reason
expect 'Usage of EmptyDir volume "v" exceeds the limit "1Mi"' field full status.message

say "duplicate names, ignored fields, images"
kubus apply -f - <<<'{"apiVersion":"node.k8s.io/v1","kind":"RuntimeClass","metadata":{"name":"kata"},"handler":"kata"}' >/dev/null
run classy '{"runtimeClassName":"kata"}' id
eventually 20 'no runtime for' kubus get pod classy -o json
run bad '{}' id '{"image":"Not/An:Image"}'
eventually 20 InvalidImageName kubus get pod bad -o json
run far '{}' id '{"image":"127.0.0.1:9/none:1","imagePullPolicy":"Always"}'
eventually 20 "this node can't reach the registry" kubus get pod far -o json
run stays '{"volumes":[{"name":"mem","emptyDir":{"medium":"Memory"}}]}' 'sleep 1000' '{"volumeMounts":[{"name":"mem","mountPath":"/mem"}]}'
eventually 30 Running kubus get pod stays
expect stopped kubus down --force
if grep -F "$KUBUS_STATE" /proc/self/mounts; then say "FAILED: down leaves mounts"; exit 1; fi
say "ok"
