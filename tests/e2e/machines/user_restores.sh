#!/usr/bin/env bash
# From a laptop, the role edit restores a backup into a claim, whose files are set aside. Another namespace's backup needs the rights
# to both.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/../pool_lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/user_claims.sh"

make_lan a user
on a kubus up --address 10.77.0.1 --pool 256Mi --ingress off >/dev/null
on a kubus image import "$bin/../images/web.tar" >/dev/null
make_shop
on a kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: staging}}'
make_user ann edit shop
make_user bob edit staging
# admin ARGUMENT…: as root, in the namespace $ns.
admin() { on a kubus "$1" -n "$ns" "${@:2}"; }
# path_of CLAIM
path_of() { on a kubus get pv "$(volume_of "$1")" -o 'jsonpath={.spec.local.path}'; }
# remove_pod NAME
remove_pod() {
  admin delete pod "$1" >/dev/null
  eventually_gone 60 compgen -G "$work/a/kubelet/pods/*"
}
ns=shop
echo monday >"$volume/note"
head -c 2M /dev/urandom >"$volume/big"
on a kubus backup --volumes --to "$to" --every 6h --keep 1 >/dev/null
monday=$(basename "$to"/*.kubus .kubus)
eventually 20 "$monday" as ann backups
echo tuesday >"$volume/note"

say "a restore needs a claim without Pods, takes the newest sound backup, and sets the present files aside"
refuse "--replace sets them aside" as ann restore data
refuse "in use by Pod web" as ann restore data --replace
remove_pod web
refuse "has no such backup" as ann restore data --backup typo --replace
as ann backup data >/dev/null
torn=$(echo "$to"/users/shop_*/*.volumes.json)
mark_torn "$torn" data
as ann restore data --replace >"$work/out" 2>&1
expect "--backup $(basename "$torn" .volumes.json) takes it" cat "$work/out"
grep -qE "the newest backup, from [^,]+, may have .* This one is from " "$work/out"
expect "its former files are in $volume.old-1" cat "$work/out"
equal $'monday\ntuesday' cat "$volume"{,.old-1}/note
mkdir "$volume".old-{2,3}
refuse "root must first delete" as ann restore data --replace

say "another namespace's backup needs the rights to both claims"
ns=staging
claim copy 1Mi local
refuse 'in the namespace "shop"' as bob restore copy --from shop/data
refuse 'in the namespace "staging"' as ann restore copy --from shop/data -n staging
refuse "has no backup" as bob restore copy --from data
on a kubus apply -n shop -f - >/dev/null <<'YAML'
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: reader},
 rules: [{apiGroups: [""], resources: [persistentvolumeclaims/backups], verbs: [create]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: reader}, subjects: [{kind: User, name: bob}],
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: reader}}
YAML
refuse persistentvolumeclaims/restore as bob restore data -n shop --replace
refuse "a claim of at least 3Mi" as bob restore copy --from shop/data
refuse "create it first" as bob restore missing --from shop/data
claim larger 3Mi local
expect "pvc/larger in staging: restored on a" as bob restore larger --from shop/data
cmp "$volume/big" "$(path_of larger)/big"
claim latest 3Mi local
as bob restore latest --from shop/data --backup "$(basename "$torn" .volumes.json)" >"$work/out"
expect "may be corrupt" cat "$work/out"
equal tuesday cat "$(path_of latest)/note"

say "only root fills a volume that an administrator has made"
mkdir "$work/static"
on a kubus apply -n staging -f - >/dev/null <<YAML
{apiVersion: v1, kind: PersistentVolume, metadata: {name: static}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], storageClassName: static,
  local: {path: $work/static}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [a]}]}]}}}}
YAML
claim static 1Gi static
eventually 20 Bound admin get pvc static
refuse "only root can restore it" as bob restore static --from shop/data
refuse "--from NAMESPACE/CLAIM" admin restore "$monday" --claim static
refuse "--from takes" admin restore "$monday" --claim static --from shop/
expect "pvc/static in staging: restored on a" admin restore "$monday" --claim static --from shop/data
equal monday cat "$work/static/note"

say "in a pool, a snapshot has the former files, and the user reverts to it"
ns=shop
claim pooled 8Mi
pod pooled
started pooled 1
remove_pod pooled
as ann restore pooled --from data --replace >"$work/out"
pooled=$(path_of pooled)
equal "$pooled" on a find "${pooled%/*}" -mindepth 1 -maxdepth 1
equal monday on a cat "$pooled/note"
snapshot=$(sed -n 's,^localsnapshot/\([^ ]*\) has the present files.*,\1,p' "$work/out")
as ann revert pooled --to "$snapshot" >/dev/null
equal starts on a ls "$pooled"

say "no snapshot has the files of a nested subvolume, so nothing replaces them"
on a btrfs -q subvolume create "$pooled/nested"
on a touch "$pooled/nested/file"
refuse "no snapshot can keep its present files" as ann restore pooled --from data --replace
on a test -e "$pooled/nested/file"
say passed
