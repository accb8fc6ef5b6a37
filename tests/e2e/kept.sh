#!/usr/bin/env bash
# What outlives a deletion: the files of a claim, which an undo attaches again, and the last output of a failed container.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/lib.sh"

# A nearly full disk of the test's machine must not remove the files.
start_node --kubelet-arg image-gc-high-threshold=100 --kubelet-arg 'eviction-hard=memory.available<1Mi'
kubus image import "$bin/../images/web.tar" >/dev/null
volumes=$KUBUS_STATE/kubelet/volumes

# A database that adds a line to its file at each start.
install() {
  kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: db, namespace: shop}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: kubus.local/web:1
    imagePullPolicy: Never
    command: [sh, -c, "echo x >> /data/file; echo starts: $(wc -l < /data/file); exec sleep 1000"]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
YAML
}
ann() { env -u KUBUS_STATE "$bin/kubus" "$@" -n shop --kubeconfig "$work/ann.yaml"; }
delete_claim() {
  ann delete pod db >/dev/null
  ann delete pvc data >/dev/null
  eventually_gone 20 kubus get pvc data -n shop
}

install
kubus apply -f - >/dev/null <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: crash}
spec:
  restartPolicy: Never
  containers:
  - name: c
    image: kubus.local/web:1
    imagePullPolicy: Never
    command: [sh, -c, "for i in $(seq 60); do echo word-$((1000 + i)); done; exit 3"]
YAML

say "the last 50 lines of a failed container outlive its Pod, in no event and no file"
eventually 30 Error kubus get pod crash
kubus delete pod crash >/dev/null
eventually_gone 20 kubus get pod crash
equal "$(seq -f word-%g 1011 1060)" kubus logs --previous crash
equal word-1060 kubus logs --previous --tail 1 crash
refuse "not found" kubus logs --previous never
kubus history lastoutput/pod-crash -o json >"$work/events"
expect pod-crash cat "$work/events"
kubus export "$work/export" >/dev/null
kubus get lastoutput/pod-crash --file "$work/export" -o json >>"$work/events"
if grep -rlaF -e word-1060 -e "$(printf word-1011 | base64)" "$work/events" "$KUBUS_STATE/store"; then
  say "FAILED: the output is in plain text"
  exit 1
fi

say "an export has the output on request, without what a Secret has or had"
kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Secret, metadata: {name: leaked}, stringData: {w: word-1059}}'
kubus delete secret leaked >/dev/null
kubus export "$work/export" --with-output >/dev/null
kubus get lastoutput/pod-crash --file "$work/export" -o json | jq -r '.runs[].output | @base64d' >"$work/exported"
expect word-1060 cat "$work/exported"
expect "*********" cat "$work/exported"
refuse "" grep -F word-1059 "$work/exported"
refuse "can't be combined" kubus export "$work/export" --with-output --redact

say "undoing the deletion of a namespace brings back the files of its claim"
eventually 30 "starts: 1" kubus logs -n shop db
volume=$(ls "$volumes")
kubus delete namespace shop >/dev/null
eventually_gone 30 kubus get namespace shop
eventually 10 "its files are kept until" kubus get pv "$volume" -o json
expect "its files were kept" kubus undo namespace/shop --yes
eventually 30 "starts: 2" kubus logs -n shop db

say "a user who can't read volumes gets the files of a claim back, too"
kubus user create ann --role edit -n shop --kubeconfig "$work/ann.yaml" >/dev/null
delete_claim
expect "its files were kept" ann undo pvc/data --yes
eventually 10 Bound ann get pvc data
install
eventually 30 "starts: 3" ann logs db

say "a new claim of that name starts empty"
delete_claim
install
eventually 30 "starts: 1" ann logs db

say "purge deletes kept files, but not those of the present claim"
expect "--yes deletes the kept files" kubus purge -n shop pvc/data
expect x cat "$volumes/$volume/file"
expect "deleting the kept files" kubus purge -n shop pvc/data --yes
eventually_gone 20 kubus get pv "$volume"
[[ ! -e $volumes/$volume ]] || { say "FAILED: the directory is left"; exit 1; }
expect "no files are kept" kubus purge namespace/shop --yes
equal x cat "$volumes"/*/file

say "the plan of an undo names files that are gone"
delete_claim
eventually 20 Released kubus get pv
kubus purge namespace/shop --yes >/dev/null
refuse "doesn't return" ann undo pvc/data
say "ok"
