#!/usr/bin/env bash
# Submitting manifests: transactions, dry runs, diff, prune, kustomize, edit and set image, here and through the gateway.
source "$(dirname "$0")/lib.sh"
command -v kubectl >/dev/null || { say "kubectl is not installed"; exit 77; }
export TMPDIR=$work/tmp
mkdir -p "$TMPDIR" "$work/shop/more"
cd "$work"
kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
remote() { kubus "$@" --kubeconfig "$KUBUS_STATE/kubeconfig"; }
# exits CODE COMMAND…
exits() {
  local rc=0
  "${@:2}" >"$work/out" 2>&1 || rc=$?
  ((rc == $1)) || { say "FAILED: ${*:2} ended with $rc, not $1: $(<"$work/out")"; exit 1; }
}
maps() { for i in $(seq "$1"); do echo "--- {apiVersion: v1, kind: ConfigMap, metadata: {name: m$i, namespace: many}}"; done; }

# Every object stands before what it needs.
cat >shop/a.yaml <<'Y'
{apiVersion: example.com/v1, kind: Widget, metadata: {name: w, namespace: shop}, spec: {size: 1}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop, labels: {app: shop}}
spec: {priorityClassName: high, containers: [{name: web, image: "web:1"}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: shop, labels: {app: shop}}, stringData: {k: sesame}}
Y
cat >shop/more/b.yaml <<'Y'
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 9}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: shop}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {size: {type: integer, maximum: 5}}}}}}
Y
echo '{apiVersion: example.com/v1, kind: Widget, metadata: {name: big, namespace: shop}, spec: {size: 6}}' >big.yaml
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: Bad, namespace: shop}}' >bad.yaml

say "dry runs and transactions"
for how in kubus remote; do
  expect "widget.example.com/w created (dry run)" "$how" apply -R -f shop --dry-run=server
  expect "pod/web created (dry run)" "$how" apply -R -f shop --dry-run --atomic
  refuse "2 of 8 manifests were refused" "$how" apply -f big.yaml -f bad.yaml -R -f shop --dry-run
  exits 1 "$how" apply -R -f shop -f big.yaml --atomic
  expect "big.yaml:1: widget.example.com/big: " cat out
  expect "nothing was applied" cat out
done
{ maps 600; echo '--- {apiVersion: v1, kind: Namespace, metadata: {name: many}}'; } >many.yaml
refuse "up to 512 objects, and these are 601" kubus apply -f many.yaml --atomic
expect "configmap/m600 created (dry run)" kubus apply -f many.yaml --dry-run
expect "pod/web created (dry run)" kubus create -f shop/more -f shop --dry-run
exits 1 kubus diff -R -f shop
expect '+ spec.containers[name=web].image: "web:1"' cat out
lacks sesame cat out
lacks c2VzYW1l cat out
exits 2 kubus diff -R -f shop -f bad.yaml
lacks shop kubus get namespaces,crds -o name
expect "widget.example.com/w created" remote apply -R -f shop --atomic
equal "1" kubus get widget w -n shop -o 'jsonpath={.spec.size}'
equal "" kubus diff -R -f shop
expect "pod/web unchanged" kubus apply -R -f shop --atomic
equal "sesame" bash -c "'$bin/kubus' apply -f shop -l app=shop -o 'jsonpath={.items[1].data.k}' | base64 -d"

say "prune"
kubus apply -n shop -f - >/dev/null <<<'{apiVersion: v1, kind: ConfigMap, metadata: {name: old, labels: {app: shop}}}'
kubus apply -n shop -f - >/dev/null <<<'{apiVersion: v1, kind: ConfigMap, metadata: {name: unlabeled}, data: {a: b}}'
kubus apply -n shop -f - --field-manager other >/dev/null <<<'{apiVersion: v1, kind: ConfigMap, metadata: {name: foreign, labels: {app: shop}}}'
exits 2 kubus apply -f shop --prune
refuse "no objects passed to apply" kubus apply -f - --prune --all </dev/null
refuse "so nothing was pruned" kubus apply -f shop -f bad.yaml --prune --all
exits 1 kubus diff -f shop --prune -l app=shop
equal "- configmap/old -n shop" cat out
expect "configmap/old pruned (dry run)" kubus apply -f shop --prune -l app=shop --dry-run
expect "configmap/old pruned" kubus apply -f shop --prune -l app=shop --atomic
expect "configmap/unlabeled pruned" remote apply -f shop --prune --all
equal $'configmap/foreign\nconfigmap/kube-root-ca.crt' kubus get configmaps -n shop -o name

say "what prune keeps"
map() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1, namespace: shop, labels: {app: shop}}}"; }
for manager in kubus blog; do map shared | kubus apply -f - --field-manager $manager >/dev/null; done
expect 'keeps configmap/shared -n shop: the manager "blog"' kubus apply -f shop --prune --all
expect shared kubus get configmap shared -n shop
kubus delete configmap shared -n shop >/dev/null
lacks pruned kubus apply -f shop --prune --all --dry-run --prune-allowlist core/v1/Namespace \
  --prune-allowlist apiextensions.k8s.io/v1/CustomResourceDefinition
for link in db.yaml:missing.yaml db:missing db:../shop/more; do
  mkdir linked
  cp shop/a.yaml linked
  ln -s "${link#*:}" "linked/${link%:*}"
  refuse "cannot read linked/db" kubus apply -R -f linked --prune --all --dry-run
  expect "Warning: skipped linked/db" kubus apply -R -f linked --dry-run
  rm -r linked
done
map old | kubus apply -f - >/dev/null
exits 2 kubus diff -f shop -f bad.yaml --prune --all
lacks configmap/old cat out
# Between its list and its deletions, the command announces them into a full pipe and so waits.
cat >meanwhile.py <<'PY'
import fcntl, os, pathlib, subprocess, sys, time
kubus = sys.argv[1]
reader, writer = os.pipe()
os.write(writer, b"\n" * fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ))
command = subprocess.Popen(sys.argv[1:], stderr=writer)
os.close(writer)
while "pipe_write" not in pathlib.Path(f"/proc/{command.pid}/wchan").read_text():
    assert command.poll() is None
    time.sleep(0.01)
for name, label in ("moved", "app=blog"), ("old", "touched=yes"):
    subprocess.run([kubus, "label", "configmap", name, label, "-n", "shop", "--overwrite"], check=True)
print(os.fdopen(reader).read().strip())
sys.exit(command.wait())
PY
for atomic in "" --atomic; do
  for name in old moved; do map $name | kubus apply -f - >/dev/null; done
  expect "configmap/old pruned" timeout 60 python3 meanwhile.py "$bin/kubus" apply -f shop --prune -l app=shop $atomic
  expect "deleted" kubus delete configmap moved -n shop
done

say "kustomize"
mkdir base
printf 'namespace: shop\ngeneratorOptions: {disableNameSuffixHash: true}\nconfigMapGenerator: [{name: made, literals: [a=1, b=1]}]\n' >base/kustomization.yaml
expect "configmap/made serverside-applied" kubus apply -k base --server-side
refuse "-k FOLDER builds a kustomization" kubus apply -f base
refuse "couldn't build shop" kubus apply -k shop
equal "configmap/made deleted (dry run)" kubus delete -k base --dry-run=server
mkdir last
printf 'apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: last}\ntext: "a\\n\\n"\n' >last/w.yaml
echo 'resources: [w.yaml]' >last/kustomization.yaml
expect '"a\n\n"' kubus apply -k last --dry-run=client -o json

say "edit"
data() { kubus get configmap made -n shop -o 'jsonpath={.data.a}{.data.b}'; }
cat >editor <<SH
#!/bin/sh
sed -i "s/ a: .*/ a: \$MINE/" "\$1"
'$bin/kubus' patch configmap made -n shop -p "{\"data\": {\$OTHERS}}" >/dev/null
SH
chmod +x editor
export KUBE_EDITOR=$work/editor
MINE=x OTHERS='"b":"y"' equal "configmap/made edited" remote edit configmap/made -n shop
equal xy data
equal "" ls "$TMPDIR"
MINE=mine OTHERS='"a":"z"' refuse "changed while you edited them: data.a" kubus edit configmap made -n shop
equal zy data
expect " a: mine" cat "$TMPDIR"/kubus-edit-*
KUBE_EDITOR="sed -i 's/size: 1/size: 7/'" refuse "spec.size" kubus edit widget w -n shop
on_terminal() { python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$bin/kubus" "$@" </dev/null; }
# The second attempt sees the reason and the first attempt's text.
KUBE_EDITOR="sed -i '/Refused:.*spec.size/,\$s/size: 7/size: 4/; s/size: 1/size: 7/'" expect "w edited" on_terminal edit widget w -n shop
equal "4" kubus get widget w -n shop -o 'jsonpath={.spec.size}'
# No other value could resolve a conflict, so the editor opens only once.
KUBE_EDITOR="echo once >>opened; ./editor" MINE=again OTHERS='"a":"w"' expect "your changes are in" on_terminal edit configmap made -n shop
equal once cat opened
rm "$TMPDIR"/kubus-edit-*
KUBE_EDITOR="while kill \$PPID; do sleep 0.1; done; true" exits 143 kubus edit secret key -n shop
equal "" ls "$TMPDIR"
KUBE_EDITOR="sed -i 's/^type:/tipe:/'" refuse "it has secret values" kubus edit secret key -n shop
KUBE_EDITOR=true expect "no changes made" kubus edit widget w -n shop

say "set image and get"
equal "pod/web image updated (dry run)" kubus set image pod/web web=web:2 -n shop --dry-run=server
equal "pod/web has these images already" kubus set image pod/web "*=web:1" -n shop
equal "pod/web image updated" kubus set image pod/web web=web:2 -n shop
equal "web:2" kubus get pod web -n shop -o 'jsonpath={.spec.containers[0].image}'
table() { "$@" get configmaps -n shop --no-headers --show-labels --sort-by .metadata.resourceVersion | awk '{print $1, $4}'; }
equal "$(table kubectl --kubeconfig "$KUBUS_STATE/kubeconfig")" table kubus
expect "secret/key " kubus get pods,secrets -n shop --no-headers
