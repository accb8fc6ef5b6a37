#!/usr/bin/env bash
# What containers find: the image's command, termination messages, files of every kind of volume with their modes, and their changes.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

# says POD CONTAINER TEXT…: the container has succeeded, and its log contains each text.
says() {
  local pod=$1 container=$2 text
  eventually 120 "$container ended with 0" ends "$pod"
  for text in "${@:3}"; do expect "$text" kubus logs "$pod" -c "$container"; done
}
# ends POD: "NAME ended with CODE: MESSAGE" of each container that has ended.
ends() { kubus get pod "$1" -o json | python3 -c "import json, sys
for c in json.load(sys.stdin)['status'].get('containerStatuses', []):
    end = c['state'].get('terminated')
    if end: print(c['name'], 'ended with', str(end['exitCode']) + ':', end.get('message', 'no message').strip())"; }

start_node
kubus image import "$bin/../images/web.tar" >/dev/null
echo "of the image" >"$work/motd"
"$bin/kubus-image" --name kubus.local/own:1 --add "$(command -v busybox)=/bin/busybox" --add @busybox=/bin/sh --add "$work/motd=/etc/motd" \
  --entrypoint /bin/busybox echo --cmd from the image -o "$work/own.tar"
kubus image import "$work/own.tar" >/dev/null

kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: texts}
data: {one: first, two: second}
binaryData: {bytes: /wAB}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: leaves}
data: {gone: soon}
---
apiVersion: v1
kind: Secret
metadata: {name: keys}
stringData: {key: hidden}
---
apiVersion: v1
kind: Namespace
metadata: {name: other}
---
apiVersion: v1
kind: Secret
metadata: {name: keys, namespace: other}
stringData: {key: foreign}
---
apiVersion: v1
kind: Pod
metadata: {name: commands}
spec:
  restartPolicy: Never
  containers:
  - {name: neither, image: "kubus.local/own:1"}
  - {name: args, image: "kubus.local/own:1", args: [from, args]}
  - {name: command, image: "kubus.local/own:1", command: [/bin/busybox, basename, /from/command]}
  - {name: both, image: "kubus.local/own:1", command: [/bin/busybox, printf], args: ["%s+%s", command, args]}
---
apiVersion: v1
kind: Pod
metadata: {name: messages}
spec:
  restartPolicy: Never
  containers:
  - name: file
    image: kubus.local/web:1
    terminationMessagePolicy: FallbackToLogsOnError
    command: [sh, -c, "echo in the log; echo in the file >/dev/termination-log"]
  - {name: none, image: "kubus.local/web:1", terminationMessagePolicy: FallbackToLogsOnError, command: [echo, in the log]}
  - {name: log, image: "kubus.local/web:1", terminationMessagePolicy: FallbackToLogsOnError, command: [sh, -c, "echo in the log; exit 3"]}
  - {name: latin, image: "kubus.local/web:1", command: [sh, -c, "echo -e 'caf\\0351' >/dev/termination-log"]}
  - name: elsewhere
    image: kubus.local/web:1
    terminationMessagePath: /dev/other-log
    securityContext: {runAsUser: 1000}
    command: [sh, -c, "echo at another path >/dev/other-log"]
---
apiVersion: v1
kind: Pod
metadata: {name: empty}
spec:
  restartPolicy: Never
  volumes: [{name: disk, emptyDir: {}}, {name: memory, emptyDir: {medium: Memory}}]
  containers:
  - &writer
    name: root
    image: kubus.local/web:1
    env: [{name: WHO, value: root}]
    command:
    - sh
    - -c
    - |
      busybox grep -o '/memory tmpfs' /proc/mounts
      busybox stat -c '%n has %a' /disk /memory
      for volume in /disk /memory; do
        for mode in 644 666 777; do
          file=$volume/$WHO-$mode
          echo "text" >$file && busybox chmod $mode $file && busybox stat -c '%n has %a of %u' $file && cat $file >/dev/null || exit 1
        done
      done
    volumeMounts: [{name: disk, mountPath: /disk}, {name: memory, mountPath: /memory}]
  - <<: *writer
    name: user
    env: [{name: WHO, value: user}]
    securityContext: {runAsUser: 1001}
  - <<: *writer
    name: reader
    command: [sh, -c, "until [ -e /disk/user-777 ] && [ -e /memory/root-777 ]; do sleep 0.1; done; cat /disk/user-644"]
---
apiVersion: v1
kind: Pod
metadata: {name: sources, labels: {app: sources}}
spec:
  restartPolicy: Never
  securityContext: {runAsUser: 1000, fsGroup: 1001}
  volumes:
  - {name: texts, configMap: {name: texts}}
  - {name: again, configMap: {name: texts, defaultMode: 0440, items: [{key: one, path: deep/one}, {key: two, path: two, mode: 0444}]}}
  - {name: keys, secret: {secretName: keys}}
  - {name: keys-again, secret: {secretName: keys, defaultMode: 0440, items: [{key: key, path: deep/key}, {key: key, path: open, mode: 0444}]}}
  - name: all
    projected:
      defaultMode: 0440
      sources:
      - {configMap: {name: texts, items: [{key: one, path: deep/one, mode: 0444}, {key: two, path: two}]}}
      - {secret: {name: keys}}
      - {downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}}
  containers:
  - name: c
    image: kubus.local/web:1
    command:
    - sh
    - -c
    - |
      cd /v
      busybox head -c 3 texts/bytes | busybox od -An -tx1
      for file in texts/one again/deep/one again/two keys/key keys-again/deep/key keys-again/open all/deep/one all/two all/key all/name; do
        echo "$file has $(busybox stat -L -c '%a of %g' $file): $(cat $file)"
      done
    volumeMounts:
    - {name: texts, mountPath: /v/texts}
    - {name: again, mountPath: /v/again}
    - {name: keys, mountPath: /v/keys}
    - {name: keys-again, mountPath: /v/keys-again}
    - {name: all, mountPath: /v/all}
---
apiVersion: v1
kind: Pod
metadata: {name: downward}
spec:
  restartPolicy: Never
  volumes:
  - name: info
    downwardAPI: &info
      defaultMode: 0400
      items:
      - {path: name, fieldRef: {fieldPath: metadata.name}, mode: 0444}
      - {path: cpu-limit, resourceFieldRef: {containerName: c, resource: limits.cpu, divisor: 1m}}
      - {path: cpu-request, resourceFieldRef: {containerName: c, resource: requests.cpu, divisor: 1m}}
      - {path: memory-limit, resourceFieldRef: {containerName: c, resource: limits.memory}}
      - {path: memory-request, resourceFieldRef: {containerName: c, resource: requests.memory}}
      - {path: cpu-of-node, resourceFieldRef: {containerName: free, resource: limits.cpu, divisor: 1m}}
      - {path: memory-of-node, resourceFieldRef: {containerName: free, resource: limits.memory, divisor: 1Ki}}
  - {name: projected, projected: {defaultMode: 0400, sources: [{downwardAPI: {items: [
      {path: name, fieldRef: {fieldPath: metadata.name}, mode: 0444},
      {path: cpu-limit, resourceFieldRef: {containerName: c, resource: limits.cpu, divisor: 1m}},
      {path: cpu-request, resourceFieldRef: {containerName: c, resource: requests.cpu, divisor: 1m}},
      {path: memory-limit, resourceFieldRef: {containerName: c, resource: limits.memory}},
      {path: memory-request, resourceFieldRef: {containerName: c, resource: requests.memory}},
      {path: cpu-of-node, resourceFieldRef: {containerName: free, resource: limits.cpu, divisor: 1m}},
      {path: memory-of-node, resourceFieldRef: {containerName: free, resource: limits.memory, divisor: 1Ki}}]}}]}}
  containers:
  - name: c
    image: kubus.local/web:1
    resources: {requests: {cpu: 250m, memory: 32Mi}, limits: {cpu: 1250m, memory: 64Mi}}
    command: [sh, -c, "for f in /info/* /projected/*; do echo \"$f has $(busybox stat -L -c %a $f): $(cat $f)\"; done"]
    volumeMounts: &info-mounts [{name: info, mountPath: /info}, {name: projected, mountPath: /projected}]
  - name: free
    image: kubus.local/web:1
    env:
    - {name: CPU, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: 1m}}}
    - {name: MEMORY, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Ki}}}
    - {name: HOSTS, valueFrom: {fieldRef: {fieldPath: status.hostIPs}}}
    - {name: ID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
    - {name: WHERE, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
    - {name: SPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
    command: [sh, -c, "echo $CPU $MEMORY $HOSTS $ID $WHERE $SPACE"]
---
apiVersion: v1
kind: Pod
metadata: {name: subpaths}
spec:
  restartPolicy: Never
  volumes:
  - {name: texts, configMap: {name: texts}}
  - {name: keys, secret: {secretName: keys}}
  - {name: info, downwardAPI: {items: [{path: name, fieldRef: {fieldPath: metadata.name}}]}}
  - {name: all, projected: {sources: [{configMap: {name: texts}}]}}
  containers:
  - name: c
    image: kubus.local/own:1
    command: [sh, -c, "busybox cat /etc/motd /a /b /c /etc/hosts"]
    volumeMounts:
    - {name: texts, mountPath: /etc/motd, subPath: one}
    - {name: keys, mountPath: /a, subPath: key}
    - {name: info, mountPath: /b, subPath: name}
    - {name: all, mountPath: /c, subPath: two}
  - name: hosts
    image: kubus.local/own:1
    command: [sh, -c, "busybox cat /etc/hosts"]
    volumeMounts: [{name: texts, mountPath: /etc/hosts, subPath: two}]
---
apiVersion: v1
kind: Pod
metadata: {name: expanded, annotations: {place: ../up}}
spec:
  restartPolicy: Never
  volumes: [{name: v, emptyDir: {}}]
  containers:
  - name: c
    image: kubus.local/web:1
    env: [{name: PLACE, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['place']"}}}]
    command: [sh, -c, "echo found >/deep/file; cat /whole/down/below/file"]
    volumeMounts: [{name: v, mountPath: /deep, subPathExpr: $(PLACE)/below}, {name: v, mountPath: /whole}]
---
apiVersion: v1
kind: Pod
metadata: {name: follower, labels: {state: first}, annotations: {state: first}}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  volumes:
  - {name: texts, configMap: {name: texts}}
  - {name: keys, secret: {secretName: keys}}
  - {name: leaves, configMap: {name: leaves, optional: true}}
  - {name: comes, configMap: {name: comes, optional: true}}
  - {name: secret-comes, secret: {secretName: comes, optional: true}}
  - {name: info, downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}, {path: notes, fieldRef: {fieldPath: metadata.annotations}}]}}
  - name: all
    projected:
      sources:
      - {configMap: {name: texts}}
      - {secret: {name: keys}}
      - {configMap: {name: leaves, optional: true}}
      - {configMap: {name: comes, optional: true}}
      - {secret: {name: comes, optional: true}}
      - {downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}, {path: notes, fieldRef: {fieldPath: metadata.annotations}}]}}
  containers:
  - name: c
    image: kubus.local/web:1
    command:
    - sh
    - -c
    - |
      # state WORD: the number of places that have it.
      state() { busybox grep -l "$1" texts/one keys/key info/labels info/notes all/one all/key all/labels all/notes | busybox wc -l; }
      cd /v
      [ "$(state later)" = 0 ] && [ -e leaves/gone ] && [ -e all/gone ] && [ ! -e comes/new ] || exit 1
      echo before
      until [ "$(state later)" = 8 ]; do sleep 0.2; done
      until [ ! -e leaves/gone ] && [ ! -e all/gone ]; do sleep 0.2; done
      until [ -e comes/new ] && [ -e secret-comes/word ] && [ -e all/new ] && [ -e all/word ]; do sleep 0.2; done
      echo after
    volumeMounts:
    - {name: texts, mountPath: /v/texts}
    - {name: keys, mountPath: /v/keys}
    - {name: leaves, mountPath: /v/leaves}
    - {name: comes, mountPath: /v/comes}
    - {name: secret-comes, mountPath: /v/secret-comes}
    - {name: info, mountPath: /v/info}
    - {name: all, mountPath: /v/all}
YAML

python3 - <<'PY' >"$work/many.json"
import json
names = [f"many-{i}" for i in range(50)]
mount = [{"name": n, "mountPath": f"/v/{n}"} for n in names]
pods = [{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"many-{p}"}, "spec": {"restartPolicy": "Never",
    "volumes": [{"name": n, "configMap": {"name": n}} for n in names],
    "containers": [{"name": "c", "image": "kubus.local/web:1", "volumeMounts": mount,
        "command": ["sh", "-c", "cat /v/*/name | busybox md5sum"]}]}} for p in range(3)]
maps = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": n}, "data": {"name": n}} for n in names]
print(json.dumps({"apiVersion": "v1", "kind": "List", "items": maps + pods}))
PY
kubus apply -f "$work/many.json" >/dev/null

say "the image's command and arguments, and others"
says commands neither "from the image"
says commands args "from args"
says commands command "command"
says commands both "command+args"

say "termination messages"
eventually 60 "elsewhere ended with 0: at another path" ends messages
eventually 60 "file ended with 0: in the file" ends messages
eventually 60 "none ended with 0: no message" ends messages
eventually 60 "latin ended with 0: caf?" ends messages
eventually 60 "log ended with 3: in the log" ends messages

say "emptyDir: modes, owners, memory, several containers"
for who in "root 0" "user 1001"; do
  for volume in /disk /memory; do
    says empty "${who% *}" "$volume has 777" "/memory tmpfs"
    for mode in 644 666 777; do says empty "${who% *}" "$volume/${who% *}-$mode has $mode of ${who#* }"; done
  done
done
says empty reader text

say "ConfigMaps and Secrets: modes, paths, several volumes, groups"
says sources c "ff 00 01" "texts/one has 644 of 1001: first" "again/deep/one has 440 of 1001: first" "again/two has 444 of 1001: second" \
  "keys/key has 644 of 1001: hidden" "keys-again/deep/key has 440 of 1001: hidden" "keys-again/open has 444 of 1001: hidden" \
  "all/deep/one has 444 of 1001: first" "all/two has 440 of 1001: second" "all/key has 440 of 1001: hidden" "all/name has 440 of 1001: sources"

say "Pods with fifty volumes"
sum=$(printf 'many-%s\n' {0..49} | sort | tr -d '\n' | md5sum)
for pod in many-0 many-1 many-2; do says "$pod" c "${sum%% *}"; done

say "the Pod's own fields and resources"
read -r cpu memory < <(kubus get nodes -o json | python3 -c "import json, sys
a = json.load(sys.stdin)['items'][0]['status']['allocatable']
cpu = a['cpu']
print(cpu[:-1] if cpu.endswith('m') else 1000 * int(cpu), a['memory'].removesuffix('Ki'))")
for volume in /info /projected; do
  says downward c "$volume/name has 444: downward" "$volume/cpu-limit has 400: 1250" "$volume/cpu-request has 400: 250" \
    "$volume/memory-limit has 400: 67108864" "$volume/memory-request has 400: 33554432" "$volume/cpu-of-node has 400: $cpu" \
    "$volume/memory-of-node has 400: $memory"
done
says downward free "$cpu $memory $(field downward status.hostIP) $(field downward metadata.uid) $(field downward status.podIP) default"

say "single files, also in place of the image's and the node's"
says subpaths c first hidden subpaths second "Kubernetes-managed hosts file"
says subpaths hosts second
refuse "" grep -q managed <(kubus logs subpaths -c hosts)

say "a directory named by a variable, once that is valid"
eventually 20 "leads out of its volume" kubus get pod expanded -o json
kubus annotate pod expanded place=down --overwrite >/dev/null
says expanded c found

say "files follow their sources"
eventually 30 before kubus logs follower
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: ConfigMap
metadata: {name: texts}
data: {one: later}
---
apiVersion: v1
kind: Secret
metadata: {name: keys}
stringData: {key: later}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: comes}
data: {new: here}
---
apiVersion: v1
kind: Secret
metadata: {name: comes}
stringData: {word: here}
YAML
kubus delete configmap leaves >/dev/null
kubus label pod follower state=later --overwrite >/dev/null
kubus annotate pod follower state=later --overwrite >/dev/null
says follower c after
say "ok ($SECONDS s)"
