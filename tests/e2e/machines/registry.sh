#!/usr/bin/env bash
# Pushes and pulls at the API of a control plane without a node: rights, limits, the second copy, and a holder that fails.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/pushing.sh"
make_lan a b c d
on a kubus up --address 10.77.0.1 --no-node >/dev/null
for ns in shop blog; do make_namespace "$ns"; done
admin user create ann --role edit -n shop --kubeconfig "$work/ann" >/dev/null
admin user create bob --role view -n shop --kubeconfig "$work/bob" >/dev/null
admin user create eve --role edit -n blog --kubeconfig "$work/eve" >/dev/null
install -D "$work/a/pki/ca.crt" "$work/certs/ca.crt"

refuse "no node can keep pushed images" push ann "$web" shop/web:1
read -ra join < <(admin token create)
for host in b c d; do on "$host" "${join[@]}" >/dev/null; done
eventually 20 "kubus-platforms: linux/" call bob ""

say "a pushed image gets a second copy, and runs on a third node"
push ann "$web" shop/web:1 >/dev/null
pod first d web:1
eventually 60 '["b,c"]' holders
eventually 60 Running admin get pod first -n shop
admin get pushedimages -n shop -o json | jq '.items[0]' >"$work/image"
name=$(jq -r .metadata.name "$work/image") first=$(jq -r .spec.digest "$work/image")
expect ann admin history "pushedimage/$name" -n shop
pull ann shop/web:1 >/dev/null
cp "$work/pulled/manifest.json" "$work/manifest"
layer=$(jq -r '.layers[0].digest' "$work/pulled/manifest.json")

say "buildah sends only the new layer, and the tag moves"
inode=$(stat -c %i "$work"/b/images/shop_*/"${layer#*:}")
container=$(build from -q --cert-dir "$work/certs" --creds "$(login ann)" "$api/shop/web:1")
build copy -q "$container" "$work/image" /new
build commit -q "$container" next >/dev/null
build push -q --cert-dir "$work/certs" --creds "$(login ann)" next "$api/shop/web:1"
expect "$layer" call ann shop/web/manifests/1
equal "$inode" stat -c %i "$work"/b/images/shop_*/"${layer#*:}"
lacks "digest: $first" call ann shop/web/manifests/1 --head
pod pinned b "web@$first"
eventually 60 Running admin get pod pinned -n shop

build config --arch s390x "$container"
build commit -q "$container" foreign >/dev/null
refuse "build it with --platform" build push -q --cert-dir "$work/certs" --creds "$(login ann)" foreign "$api/shop/web:1"

say "a damaged layer is copied again"
copy=$(echo "$work"/c/images/shop_*/"${layer#*:}")
flip "$copy" 100
KUBUS_STATE=$work/c kill_component images
eventually 60 "$layer" digest_of "$copy"

say "others get no bytes"
expect 'Basic realm' call ann "" -u ann:wrong
expect "$name" admin --kubeconfig "$work/bob" get pushedimages -n shop
for user in bob eve; do
  refuse "need a role such as edit" pull "$user" shop/web:1
  expect DENIED call "$user" "shop/web/blobs/$layer"
  expect DENIED call "$user" shop/web/blobs/uploads/ -X POST
done
expect 'User "eve" cannot patch' admin audit --refused
expect "HTTP/2 202" call eve "blog/web/blobs/uploads/?mount=$layer&from=shop/web" -X POST
expect MANIFEST_BLOB_UNKNOWN call eve blog/web/manifests/1 -T "$work/manifest"
jq '.metadata |= {name}' "$work/image" | admin --kubeconfig "$work/eve" apply -n blog -f - >/dev/null
expect BLOB_UNKNOWN call eve "blog/web/blobs/$layer"

say "bad input, and content that looks like a page"
refuse NAMESPACE/NAME push ann "$web" web:1
echo '{"schemaVersion": 2, "manifests": [], "mediaType": "text/html", "x": "<script></script>"}' >"$work/page"
expect "mediaType must" call ann shop/web/manifests/page -T "$work/page"
expect DIGEST_INVALID call ann "$(start_upload)?digest=$layer" -T "$work/page"
for header in application/octet-stream nosniff sandbox; do expect "$header" call ann "shop/web/blobs/$(digest_of "$work/page")"; done
expect "another site" call ann shop/web/blobs/uploads/ -X POST -H "Sec-Fetch-Site: cross-site"

say "a configuration must match its layers"
# describe FILE: its descriptor
describe() { echo "{\"digest\": \"$(digest_of "$1")\", \"size\": $(stat -c %s "$1")}"; }
jq ".layers[0] += $(describe "$work/page")" "$work/manifest" >"$work/mismatch"
expect "rootfs.diff_ids has" call ann shop/web/manifests/mismatch -T "$work/mismatch"
jq '.annotations.copy = "1"' "$work/manifest" >"$work/match"
expect "HTTP/2 201" call ann "$(start_upload)?digest=$(digest_of "$work/match")" -T "$work/match"
jq -n "{schemaVersion: 2, config: $(describe "$work/page"), layers: [$(describe "$work/match"), $(describe "$work/mismatch")]}" >"$work/artifact"
expect "HTTP/2 201" call ann shop/web/manifests/artifact -T "$work/artifact"
for inner in match mismatch; do pod "$inner" d "web@$(digest_of "$work/$inner")"; done
eventually 60 Running admin get pod match -n shop
eventually 60 ImagePull admin get pod mismatch -n shop

say "a node that stalls holds the client back, and an interrupted upload leaves nothing"
truncate -s 100M "$work/large"
large=$(digest_of "$work/large") holder=$(pid_on b images)
for version in --http1.1 --http2; do
  upload=$(start_upload)
  kill -STOP "$holder"
  sent=$(call ann "$upload" "$version" -X PATCH -T "$work/large" --max-time 4 -o /dev/null -w '%{size_upload}' 2>/dev/null || true)
  kill -CONT "$holder"
  ((sent > 0 && sent < 50000000)) || { say "FAILED: the gateway took $sent bytes"; exit 1; }
  eventually 30 "[]" uploads
  expect "/blobs/$large" call ann "$(start_upload)?digest=$large" "$version" -T - <"$work/large"
done

say "limits"
admin annotate namespace shop kubus.io/max-images-total=110Mi >/dev/null
expect "uploads exceed 110 MiB" call ann "$(start_upload)" --http1.1 -X PATCH -T "$work/large"
admin annotate namespace shop kubus.io/max-image-size=10Ki >/dev/null
refuse kubus.io/max-image-size push ann "$web" shop/web:2
expect kubus.io/max-image-size call ann "$(start_upload)" -X PATCH -T - <"$work/large"
eventually 30 "[]" uploads
admin annotate namespace shop kubus.io/max-image-size- kubus.io/max-images-total- >/dev/null

say "without the first holder, pushes and pulls continue, and another node takes its place"
eventually 60 '["b,c"]' holders
admin delete pod pinned -n shop --wait >/dev/null
on b kubus down --force >/dev/null
pull ann shop/web:1 >/dev/null
push ann "$web" shop/tools/web:1 >/dev/null
admin node remove b --lost >/dev/null
eventually 60 '["c,d"]' holders

say "a new namespace inherits no layers"
admin delete namespace shop --wait >/dev/null
make_namespace shop
admin user create joe --role edit -n shop --kubeconfig "$work/joe" >/dev/null
jq '.metadata |= {name}' "$work/image" | refuse "earlier namespace" admin --kubeconfig "$work/joe" apply -n shop -f -
expect BLOB_UNKNOWN call joe "shop/web/blobs/$layer"
admin user create sue --role cluster-admin --kubeconfig "$work/sue" >/dev/null
jq '.metadata |= {name}' "$work/image" | admin --kubeconfig "$work/sue" apply -n shop -f - >/dev/null
eventually 60 '["c,d"]' holders
say ok
