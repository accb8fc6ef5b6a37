#!/usr/bin/env bash
# Pods with pushed images: other namespaces, a tag that moves, undo, plans, and the answers of `why`.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/pushed_app.sh"

make_lan a b
on a kubus up --address 10.77.0.1 --schedulable >/dev/null
on a kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: shop}}'
on a kubus user create ann --role edit -n shop --kubeconfig "$work/ann" >/dev/null
ann() { on a kubus "$@" -n shop --kubeconfig "$work/ann"; }
# pod VERB NAMESPACE NAME IMAGE POLICY
pod() {
  on a kubus "$1" -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $3, namespace: $2},
    spec: {terminationGracePeriodSeconds: 0, containers: [{name: c, image: '$4', imagePullPolicy: $5, args: ['1000']}]}}"
}

say "an import can't take the reserved host"
archive "$web:1" imported
refuse "is reserved" on a kubus image import "$work/image.tar"
push 1 one
deploy 1 a
runs one a

say "another namespace gets the node's copy neither by name, nor by id, nor by digest"
refuse "pushedimages/content" pod apply default name "$web:1" Never
digest=$(ann get pushedimages -o 'jsonpath={.items[0].spec.digest}')
id=$(jq -r .config.digest "$work"/a/images/*/"${digest#*:}")
pod apply default id "$id" Never >/dev/null
pod apply default short "${id:7:12}" Never >/dev/null
pod apply default own "cluster.kubus.local/default/web@$digest" IfNotPresent >/dev/null
pod apply default mirror "10.77.0.1:1/shop/web@$digest" IfNotPresent >/dev/null
for name in id short; do eventually 60 ErrImageNeverPull on a kubus get pod "$name"; done
for name in own mirror; do eventually 60 ImagePull on a kubus get pod "$name"; done
eventually 60 "has no such pushed image" on a sh -c 'kubus why pod/own || true'
on a kubus delete pod id short own mirror >/dev/null

say "with the right it does, and a tag that is pushed again reaches new Pods"
on a kubus apply -n shop -f - >/dev/null <<'YAML'
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: pull}
rules: [{apiGroups: [kubus.io], resources: [pushedimages/content], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: pull}
roleRef: {kind: Role, name: pull}
subjects: [{kind: ServiceAccount, name: default, namespace: default}]
YAML
for version in first second; do
  push latest "$version"
  pod apply default "$version" "$web" Never >/dev/null
  eventually 60 "VERSION=$version" on a kubus exec "$version" -- busybox env
done

say "undo skips a push, and brings the old code back"
push 2 two
deploy 2 a
runs two a
push 3 three
ann undo last --yes >/dev/null
runs one a

say "a plan knows which images exist"
lacks image pod plan shop planned "$web:3" Never
plan_missing() { pod plan shop planned "$web:4" IfNotPresent || true; }
expect "not found among the pushed images" plan_missing

say "why names the removal of an image, and undo reverts it"
why() { ann why deployment/web || true; }
ann image remove "$web:1" --force >/dev/null
ann delete pod -l app=web >/dev/null
eventually 30 "It removed what is missing" why
read -ra way_back < <(why | grep -o 'undo [0-9]\+')
ann "${way_back[@]}" --yes >/dev/null
ann delete pod -l app=web >/dev/null
runs one a

say "why names the holders that don't deliver"
on b nft 'add table ip test; add chain ip test out { type filter hook output priority 0; }
  add rule ip test out ip daddr 10.77.0.1 tcp dport 10270 reject with tcp reset'
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
deploy 3 b
eventually 40 "The image is only on node/a" why
on b nft delete table ip test
say passed
