#!/usr/bin/env bash
# Subscriptions reach a receiver through an HTTP proxy, and the refused addresses stay refused. The cluster has a network namespace, and the
# proxy and the receiver share another; every address is in one of the two.
[[ $EUID == 0 ]] || exit 77
[[ ${1:-} == inside ]] || exec unshare --net --mount --propagation private "$0" inside
source "$(dirname "$0")/lib.sh"
here=$(cd "$(dirname "$0")" && pwd)
make_own_network
mount -t tmpfs netns /run
ip netns add far
ip link add near type veth peer name far netns far
ip link set near master outside up
ip -n far -batch - <<'IP'
address add 192.0.2.2/24 dev far
address add 198.51.100.6/32 dev lo
address add 198.51.100.7/32 dev lo
link set far up
link set lo up
IP
ip route add unreachable 198.51.100.0/24
cat >"$work/hosts" <<'HOSTS'
127.0.0.1 localhost inward.test
192.0.2.2 proxy.test
198.51.100.6 receiver.test
198.51.100.7 receiver.test other.test
HOSTS
mount --bind "$work/hosts" /etc/hosts
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=receiver -addext subjectAltName=DNS:receiver.test \
  -keyout "$work/key" -out "$work/crt" 2>/dev/null
ip netns exec far "$here/proxy_and_receiver.py" 192.0.2.2 198.51.100.7 "$work/crt" "$work/key" >"$work/seen" &
python3 "$here/http_sink.py" 8000 "$work/local" &
eventually 10 ready cat "$work/seen"
sample() { kubus subscribe nodes --name probe --webhook "$1" --secret trust --test; }
unset http_proxy https_proxy no_proxy NO_PROXY
export HTTP_PROXY=http://me:p%40ss@proxy.test:3128 HTTPS_PROXY=http://me:p%40ss@192.0.2.2:3128

say "By default, the proxy isn't used"
kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
kubus apply -f - >/dev/null <<<"{apiVersion: v1, kind: Secret, metadata: {name: trust}, data: {ca.crt: $(base64 -w0 "$work/crt")}}"
refuse "No route to host" sample http://receiver.test:8000/in
equal ready cat "$work/seen"

say "With the option, it gets addresses, and the certificate must still name the host"
kubus up --restart --subscription-proxy on >/dev/null
expect accepted sample http://receiver.test:8000/in
expect accepted sample https://receiver.test:8443/in
for line in "CONNECT 198.51.100.7:"{8000,8443} "POST receiver.test:"{8000,8443}"/in login: None"; do expect "$line" cat "$work/seen"; done
connections=$(grep -c CONNECT "$work/seen")
expect accepted kubus subscribe --test --name probe
equal "$connections" grep -c CONNECT "$work/seen"
refuse "TLS: certificate verify failed" sample https://other.test:8443/in
refuse "the proxy answers 502 to CONNECT 198.51.100.6:8000" sample http://198.51.100.6:8000/in

say "Refused addresses don't reach the proxy, also after DNS and redirects"
for url in http://{127.0.0.1,inward.test,192.0.2.10}:8000/in http://receiver.test:8000/to/http://inward.test:8000/in; do
  refuse --allow-subscription-addresses sample "$url"
done

say "Allowed local addresses and those of NO_PROXY are dialled directly"
HTTPS_PROXY=http://me:wrong@192.0.2.2:3128 NO_PROXY=other.test kubus up --restart --allow-subscription-addresses 127.0.0.1/32 >/dev/null
expect accepted sample http://inward.test:8000/in
expect io.kubus.subscription.test cat "$work/local"
refuse "No route to host" sample http://other.test:8000/in
refuse "the proxy answers 407" sample https://receiver.test:8443/in
equal "" sed -n '/^CONNECT/ { /198\.51\.100\./!p }' "$work/seen"
kubus delete subscription probe >/dev/null
