# shellcheck shell=bash disable=SC2154
# A part of guests.sh: a removed guest is invited again, and gets another Pod range.
k apply -f - >/dev/null <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: stays}
spec:
  selector: {matchLabels: {app: stays}}
  template:
    metadata: {labels: {app: stays}}
    spec: {$to_guest, terminationGracePeriodSeconds: 1,
      containers: [{name: c, image: "kubus.local/web:1", command: [httpd, -f, -p, "8080"]}]}
END
guest_range() { k get node g1 -o 'jsonpath={.spec.podCIDR}'; }
daemon_address() { k get pods -l app=stays -o 'jsonpath={.items[*].status.podIP}'; }
old_range=$(guest_range)
eventually 30 "${old_range%0/24}" daemon_address

say "an undo brings back nothing of a removed guest"
n1 node remove g1 --ignore-daemonsets >/dev/null
refuse "kubus node invite" n1 undo last --yes
lacks guest n1 token list
refuse NotFound k get csinode g1

say "a mistyped address is named, with the way to correct it"
n1 node invite g1 --address 10.77.0.33 --dir "$work/mistyped" >/dev/null
printf 'apiVersion: v1\nkind: Node\nmetadata: {name: heir}\nspec: {podCIDR: %s}\n' "$old_range" | k create -f - >/dev/null
cp -a "$work/mistyped/." "$work/g1/etc/kubus-guest"
start_guest_programs g1
eventually 30 "the invited address 10.77.0.33" in_one_line n1 why node/g1
expect "kubus node remove g1" in_one_line n1 why node/g1
refuse "kubus node remove g1" n1 node invite g1 --address 10.77.0.3 --dir "$work/refused"
equal "" ls "$work/g1/etc/cni/net.d"
n1 node remove g1 --ignore-daemonsets >/dev/null

say "the Pod with an address of the old range is replaced"
invite_guest g1
start_guest_programs g1
eventually 60 ' Ready' n1 get node g1
lacks "$old_range" guest_range
new_range=$(guest_range)
eventually 30 "${new_range%0/24}" daemon_address
eventually 10 HTTP/ on n2 curl -si -m 1 "$(daemon_address):8080"
k delete node/heir daemonset/stays >/dev/null
