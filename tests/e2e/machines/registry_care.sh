#!/usr/bin/env bash
# Pushed images in a cluster that was upgraded from 0.2.0: beside a node of that release, through several gateways, behind NAT, and after a power failure.
# usage: KUBUS_BIN=… registry_care.sh DIR     where DIR has the programs of 0.2.0
old=$(realpath "${1:?"usage: $0 DIR"}")/kubus
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/nat.sh"
source "$(dirname "$0")/pushing.sh"
make_lan a b c o
make_nat r 10.77.0.9 x
for host in a b c; do on "$host" ip route add default via 10.77.0.4; done
on a "$old" up --address 10.77.0.1 --schedulable >/dev/null
make_namespace shop
on a "$old" user create ann --role edit -n shop --kubeconfig "$work/ann" >/dev/null
install -D "$work/a/pki/ca.crt" "$work/certs/ca.crt"
admin upgrade >/dev/null
read -ra join < <(admin token create)
on o "$old" "${join[@]:1}" >/dev/null

say "the role has gained the rights, and the old node gets neither copies nor Pods"
eventually 20 kubus-platforms call ann ""
push ann "$web" shop/web:1 >/dev/null
pod old o web:1
eventually 20 "couldn't run pushed images" admin get pod old -n shop -o json
eventually 10 '["a"]' holders
on o "$old" down --force >/dev/null
admin node remove o --lost >/dev/null

say "a machine behind NAT copies, and takes pushes"
admin up --network wireguard >/dev/null
expect "behind NAT" on x "${join[@]}"
eventually 60 '["a,x"]' holders
read -ra join < <(admin token create --control-plane --api-address 10.77.0.100)
for host in b c; do on "$host" "${join[@]}" >/dev/null; done
admin label node x kubus.io/keeps-images=true >/dev/null
eventually 60 .x start_upload

say "each gateway continues an upload"
upload=$(start_upload)
printf firstsecond >"$work/blob"
api=10.77.0.2:6443 expect "HTTP/2 202" call ann "$upload" -X PATCH -d first
api=10.77.0.3:6443 expect "HTTP/2 201" call ann "$upload?digest=$(digest_of "$work/blob")" -X PUT -d second
expect firstsecond call ann "shop/web/blobs/$(digest_of "$work/blob")"

say "the first holder loses its power"
admin label node x kubus.io/keeps-images- >/dev/null
admin label node c kubus.io/keeps-images=true >/dev/null
eventually 30 .c start_upload
eventually 30 ,c, holders
kill_host c eth0 lan
push ann "$web" shop/web:2 >/dev/null
pull ann shop/web:2 >/dev/null
pod far x web:2
eventually 60 Running admin get pod far -n shop
say ok
