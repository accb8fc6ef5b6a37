#!/usr/bin/env bash
# People: one command gives them a role and a kubeconfig, the history has their name, and deleting them ends their open streams.
source "$(dirname "$0")/lib.sh"
command -v kubectl >/dev/null || { say "SKIPPED: needs kubectl"; exit 77; }
# as USER COMMAND…: runs kubus or kubectl with nothing but that user's kubeconfig.
as() { env -u KUBUS_STATE PATH="$bin:$PATH" HOME="$work" KUBECONFIG="$work/$1.yaml" "${@:2}"; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
say "an administrator, who does the rest from afar"
expect "cluster-admin in all namespaces" kubus user create root --role cluster-admin --kubeconfig "$work/root.yaml"
for ns in shop blog bank; do as root kubectl create namespace $ns >/dev/null; done
expect "edit in blog, edit in shop" as root kubus user create ann --role edit -n shop,blog --kubeconfig "$work/ann.yaml"
equal 600 stat -c %a "$work/ann.yaml"
token=$(sed -n 's/^ *token: //p' "$work/ann.yaml" | tr -d "\"'")
! grep -rqaF "${token##*~}" "$KUBUS_STATE" || { say "FAILED: the token is stored"; exit 1; }

say "mistakes leave nothing behind"
refuse "exists already" kubus user create bob --role view --kubeconfig "$work/ann.yaml"
refuse "already exists" kubus user create ann --role admin -n bank --kubeconfig "$work/bob.yaml"
repeated() { kubus user create ann --role view -n shop --kubeconfig "$work/ann.yaml" &>/dev/null || echo $?; }
equal 2 repeated
refuse 'no role "edti"' kubus user create bob --role edti -n shop --kubeconfig "$work/bob.yaml"
refuse '"shpo" not found' kubus user create bob --role edit -n shop,shpo --kubeconfig "$work/bob.yaml"
refuse "is empty" kubus user create bob --role edit -n "" --kubeconfig "$work/bob.yaml"
refuse "choose another" kubus user create kubus-admin --role view --kubeconfig "$work/bob.yaml"
refuse forbidden as ann kubus user create bob --role view -n shop --kubeconfig "$work/bob.yaml"
refuse "can't be combined" as ann kubus user create bob --role view -n shop -A --kubeconfig "$work/bob.yaml"
refuse forbidden as ann kubus user create bob --role view -A --kubeconfig "$work/bob.yaml"
[[ ! -e $work/bob.yaml ]] || { say "FAILED: a file is left"; exit 1; }
equal "rolebinding.rbac.authorization.k8s.io/kubus:user:ann:edit" as root kubectl get rolebindings -n shop -o name

say "a person gets a second namespace with the command that the error names"
kubus user create dora --role edit -n shop --kubeconfig "$work/dora.yaml" >/dev/null
grant=(kubus user grant dora --role edit -n wiki --create-namespace)
refuse "${grant[*]}" kubus user create "${grant[@]:3}" --kubeconfig "$work/dora.yaml"
refuse '"wiki" not found' kubus user grant dora --role edit -n bank,wiki
refuse usage kubus user grant dora --role edit
refuse "kubus user create" kubus user grant nobody --role edit -n shop
refuse forbidden as dora kubus user grant dora --role edit -n bank
expect "namespace/wiki created" as root "${grant[@]}"
equal "user dora has the roles edit in shop, edit in wiki" "${grant[@]}"
expect created as dora kubectl create configmap page -n wiki
expect "edit in shop, edit in wiki" kubus user list
expect "with the roles edit in shop, edit in wiki" kubus user delete dora
lacks dora kubus get rolebindings -A

say "entries are named after the cluster's CA, so kubeconfigs of clusters with one name can be merged"
digest=$(sha256sum <"$KUBUS_STATE/pki/ca.crt" | cut -c1-8)
for name in root ann; do expect "$digest" as $name kubectl config current-context; done

say "a program's user is created on the machine, with a warning if KUBECONFIG names a cluster"
mkdir "$work/.kubus" && ln -s "$KUBUS_STATE" "$work/.kubus/default"
expect "ignores KUBECONFIG" as root kubus user create reader --may watch:pods --out "$work/reader.json"
rm -r "$work/.kubus"

say "rights and name"
as root kubectl create rolebinding team --clusterrole view --user ann --user carl -n blog >/dev/null
expect "edit in blog, edit in shop, view in blog" as root kubus user list
as root kubectl create configmap hidden -n bank >/dev/null
expect created as ann kubectl create configmap settings
refuse forbidden as ann kubectl get configmaps -n bank
expect ann kubus history configmap/settings -n shop
expect settings as ann kubus events -n shop --since 10m -o line
refuse forbidden as ann kubus events -n bank
refuse forbidden as ann kubus events configmaps,nodes -n shop
as ann kubus events -A -o json >"$work/all"
expect settings cat "$work/all"
! grep -qw 'hidden\|bank' "$work/all" || { say "FAILED: ann sees the namespace bank"; exit 1; }

say "deleting ends open streams"
as ann kubectl get configmaps --watch >"$work/watch" 2>&1 &
watch=$!
as ann kubus events -n shop -f --since 10m -o line >"$work/events" 2>&1 &
events=$!
for file in watch events; do eventually 20 settings cat "$work/$file"; done
as root kubectl create secret generic later -n shop >/dev/null
as root kubectl create configmap later -n shop >/dev/null
for file in watch events; do eventually 20 later cat "$work/$file"; done
expect "user ann deleted" as root kubus user delete ann
refuse Unauthorized as ann kubectl get --raw /api
for pid in $watch $events; do eventually_gone 20 kill -0 "$pid"; done
equal carl as root kubectl get rolebindings -n blog -o 'jsonpath={.items[*].subjects[*].name}'

say "a new person of that name inherits neither token nor roles"
kubus user create ann --role admin -n bank >"$work/second.yaml" 2>/dev/null
refuse Unauthorized as ann kubectl get --raw /api
as root kubectl delete user ann >/dev/null
kubus user create ann --role view -n shop --kubeconfig "$work/third.yaml" >/dev/null
refuse forbidden as third kubectl get configmaps -n bank
expect settings as third kubectl get configmaps

say "only an administrator can undo a deletion, which makes the token valid again"
as root kubectl create clusterrole hr --verb '*' --resource users.kubus.io >/dev/null
kubus user create hr --role hr --kubeconfig "$work/hr.yaml" >/dev/null
refuse "bindings remain" as hr kubus user delete ann
refuse Unauthorized as third kubectl get --raw /api
refuse "not currently held" as hr kubus undo last --yes
refuse Unauthorized as third kubectl get --raw /api
kubus undo last --yes >/dev/null
expect settings as third kubectl get configmaps
