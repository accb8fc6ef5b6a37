#!/usr/bin/env bash
# A backup has the pushed images of other machines, and the application runs from it in a trial and on an empty machine.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/pushed_app.sh"
to=$work/backups
end_trial() { on a kubus down --state "$work/a-trial" >/dev/null; }
trap "end_lab end_trial" EXIT

make_lan a b c
on a kubus up --address 10.77.0.1 --no-node >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
on a kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Namespace, metadata: {name: shop}}'
push 1 one
deploy 1
runs one a
on a kubus backup --save-keys "$work/keys" >/dev/null
expect "the files of pushed images, which need --volumes" on a kubus backup "$work/objects.kubus"
nothing=sha256:$(printf '%064d' 0)
on a kubus apply -f - >/dev/null <<<"{apiVersion: kubus.io/v1, kind: PushedImage, metadata: {name: lost-${nothing:7:12}, namespace: shop},
  spec: {repository: lost, digest: '$nothing', blobs: ['$nothing'], tags: [x]}}"
on a kubus backup --volumes --to "$to" >"$work/out"
expect "pushed images in shop: saved 1 of 2" cat "$work/out"
expect "left out: lost:x" cat "$work/out"
saved=$(echo "$to"/*.kubus)

say "damage is found, in the backup and on a node"
expect "pushed images in shop: all files are readable" on a kubus backup --verify "$to"
cp -a "$to" "$work/damaged"
flip "$(find "$work/damaged" -path '*/data/*' -size +100k -print -quit)" 1000
refuse "pushed images in shop: FAILED" on a kubus backup --verify "$work/damaged"
flip "$(find "$work/b/images" -size +100k -print -quit)" 1000
refuse "FAILED: web:1: from the node b: a file is missing or damaged" on a kubus backup --volumes --to "$to" --keep 1
for host in b a; do on "$host" kubus down --force >/dev/null; done
rm -rf "${work:?}"/{a,b}
hosts=(c)

say "a trial runs the application"
expect "pushed images in shop: restored" on a kubus restore "$saved" --trial --keys "$work/keys"
runs one a --state "$work/a-trial"
end_trial

say "so does an empty machine"
on c kubus restore "$saved" --keys "$work/keys" >/dev/null
on c kubus up --address 10.77.0.3 --schedulable >/dev/null
on c kubus node remove b --lost >/dev/null
expect "pushed images in shop: restored on c; neither the backup nor a working node has lost:x" on c kubus restore "$saved" --volumes
# The cluster would replace the lost node's Pod only after up to a minute.
on c kubus delete pod -n shop -l app=web --force --grace-period 0 >/dev/null
runs one c
expect "pushed images in shop: unchanged" on c kubus restore "$saved" --volumes
say passed
