# shellcheck shell=bash disable=SC2154
# A part of guests.sh: logs, exec, attach, ports, the proxy and `top` through the kubelet's API, and a false server in its place.
# listen_on HOST COMMAND…: starts it in the background, so that $! is its own process.
listen_on() { KUBUS_STATE=$work/$1 nsenter --net="$lab/$1.net" "${@:2}" & }

n1 apply -f - >/dev/null <<END
{apiVersion: v1, kind: Pod, metadata: {name: talker, labels: {app: talker}}, spec: {$to_guest, terminationGracePeriodSeconds: 0,
  containers: [{name: main, image: "kubus.local/web:1", stdin: true, command: [sh, -c,
    "echo one; echo two; mkdir /site; echo page >/site/index.html; httpd -p 8080 -h /site; while read -r word; do echo heard \$word; done"]}]}}
END
k expose pod talker --port 80 --target-port 8080 >/dev/null
k wait --for condition=Ready pod/talker --timeout 60s >/dev/null

say "logs and exec work on a guest"
eventually 20 two k logs talker
head -c 3000000 /dev/urandom >"$work/bytes"
for cli in k n1; do
  equal $'one\ntwo' $cli logs talker --since 1h
  equal two $cli logs talker --tail 1
  refuse "previous terminated container" $cli logs talker --previous
  equal 'a &b=%' $cli exec talker -- echo 'a &b=%'
  $cli exec talker -- sh -c 'echo bad >&2; exit 7' 2>"$work/errors" || echo "status $?" >>"$work/errors"
  expect bad cat "$work/errors"
  expect "status 7" cat "$work/errors"
  $cli exec -i talker -- cat <"$work/bytes" >"$work/echoed"
  cmp "$work/bytes" "$work/echoed"
done

say "so do attach, followed logs, forwarded ports and the proxy"
listen_on n1 "$bin/kubus" logs -f talker >"$work/followed"
listeners=($!)
listen_on n1 "$bin/kubus" port-forward pod/talker 8081:8080 >/dev/null
listeners+=($!)
listen_on n1 kubectl --kubeconfig "$work/n1/kubeconfig" port-forward pod/talker 8082:8080 >/dev/null
listeners+=($!)
eventually 20 two cat "$work/followed"
k attach -qi talker <<<you >/dev/null
eventually 20 "heard you" cat "$work/followed"
for port in 8081 8082; do eventually 20 page on n1 curl -s --noproxy '*' 127.0.0.1:$port; done
kill "${listeners[@]}"
for target in pods/talker:8080 services/talker; do eventually 20 page k get --raw "/api/v1/namespaces/default/$target/proxy/"; done

say "what a guest's kubelet lacks is refused, and the gateway's certificate and Lease are of no use to others"
refuse "is a guest, which keeps no past logs" n1 logs talker --at 0s
refuse "is a guest" k get --raw /api/v1/nodes/g1/proxy/metrics
refuse "only gateways" k -n kube-system annotate --overwrite lease kubus-guests kubus.io/stream-key=mine
refuse Forbidden k --as system:kubus-guest-client get --raw /api/v1/nodes/n2/proxy/metrics

say "top shows the guest and its Pod"
eventually 60 talker k top pod talker
expect main n1 top pod talker --containers
expect Mi k top node g1
expect Mi n1 top node g1

say "a server with a wrong certificate gets no request"
# show_certificate NAME ADDRESS CA: gives the false kubelet a new certificate.
show_certificate() {
  expect "" openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj "/CN=system:node:$1" -addext "subjectAltName=IP:$2" \
    -addext basicConstraints=CA:FALSE -CA "$work/$3.crt" -CAkey "$work/$3.key" \
    -keyout "$work/false.key" -out "$work/false.crt"
  cat "$work"/false.{crt,key} >"$work/false.pem"
}
failed_logs() { ! k logs talker; }
guest_program g1 stop kubelet
eventually 20 "Connection refused" failed_logs
expect "" openssl req -x509 -newkey ed25519 -noenc -subj /CN=stranger -keyout "$work/stranger.key" -out "$work/stranger.crt"
show_certificate g1 10.77.0.3 stranger
listen_on g1 "$here/false_kubelet.py" 10.77.0.3 "$work/false.pem" >"$work/requests"
false_kubelet=$!
eventually 20 "unable to get local issuer certificate" failed_logs
show_certificate g1 10.77.0.2 n1/pki/ca
expect "IP address mismatch" failed_logs
show_certificate n2 10.77.0.3 n1/pki/ca
expect "belongs to system:node:n2" failed_logs
lacks HTTP cat "$work/requests"

say "a guest that redirects, hangs or never ends harms nothing else"
show_certificate g1 10.77.0.3 n1/pki/ca
expect "status 307" failed_logs
listen_on n1 "$bin/kubus" exec talker -- true 2>/dev/null
eventually 20 "POST /exec/" cat "$work/requests"
eventually 20 "its summary is too large" cat "$work/n1/logs/gateway.log"
expect "<unknown>" n1 top node g1
expect n2 k top nodes
lacks elsewhere cat "$work/requests"
n1 revoke --fingerprint "$(openssl x509 -in "$work/false.crt" -outform DER | sha256sum | cut -c -64)" >/dev/null
eventually 20 "its certificate was revoked" failed_logs
kill $false_kubelet
guest_program g1 restart kubelet
eventually 60 two k logs talker
n1 delete pod/talker service/talker >/dev/null
