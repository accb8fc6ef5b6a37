#!/usr/bin/env bash
# Who gets what from the dashboard's two servers, the gateway and `kubus ui`, with curl.
source "$(dirname "$0")/lib.sh"

entry() { sed -n "s/^ *$1: //p" "$KUBUS_STATE/kubeconfig" | tr -d '"'; }
status() { curl -sS -m 30 --cacert "$work/certificate-authority" -o "$work/answer" -w '%{http_code}' "$@"; }
with_certificate() { status --cert "$work/client-certificate" --key "$work/client-key" "$@"; }
links() { grep -c '#code=' "$work/ui.out"; }
# start_ui OPTION…: sets `ui`, `address` and `secret`. Descriptor 3 is its keyboard.
start_ui() {
  : >"$work/ui.out"
  "$bin/kubus" ui "$@" <&3 >"$work/ui.out" 2>"$work/ui.err" &
  ui=$!
  eventually 20 "works once" cat "$work/ui.out"
  address=$(grep -o 'http://[0-9.:]*' "$work/ui.out")
  equal 200 redeem
  secret="Authorization: Bearer $(jq -r .token "$work/answer")"
}
redeem() { status "$address/ui/session" -d "{\"code\": \"$(sed -n 's/.*#code=//p' "$work/ui.out" | tail -n 1)\"}"; }
stop_ui() { kill "$ui" && wait "$ui"; }
ui_fails() {
  local rc=0
  eventually 20 "$1" grep error: "$work/ui.err"
  wait "$ui" || rc=$?
  equal 1 echo "$rc"
}

mkfifo "$work/keys"
exec 3<>"$work/keys"
refuse "no cluster" kubus ui --no-open
kubus up --hollow 1 --api-port 0 --bus-port 0 >/dev/null
server=$(entry server)
for part in certificate-authority client-certificate client-key; do entry "$part-data" | base64 -d >"$work/$part"; done

say "the gateway"
equal 200 status "$server/ui/timeline" -D "$work/headers"
expect "default-src 'none'" cat "$work/headers"
equal 302 status "$server/ui"
equal 302 status "$server/" -H 'Accept: text/html'
equal 200 with_certificate "$server/" -H 'Accept: text/html' -H 'X-Forwarded-For: 127.0.0.1'
equal 401 status "$server/history/v1/"
equal 200 with_certificate "$server/history/v1/" -H 'Sec-Fetch-Site: same-origin'
equal 403 with_certificate "$server/history/v1/" -H 'Sec-Fetch-Site: cross-site'
equal 403 with_certificate "$server/api/v1/pods" -H 'Origin: https://other.example'

say "kubus ui"
cat >"$work/browser" <<END
#!/bin/sh
echo "\$* \$(stat -c %a "\$1") \$(grep -c '#code=' "\$1")" >"$work/opened"
END
chmod +x "$work/browser"
BROWSER=$work/browser start_ui
eventually 20 ".html 600 1" cat "$work/opened"
equal 401 redeem
echo >&3
eventually 20 2 links
equal 200 redeem
equal 401 status "$address/api/v1/pods"
equal 401 status "$address/api/v1/pods" -H "${secret}0"
equal 200 status "$address/api/v1/pods" -H "$secret" -H "Origin: $address"
equal 403 status "$address/api/v1/pods" -H "$secret" -H 'Origin: http://127.0.0.1:1'
equal 403 status "$address/ui/" -H 'Host: other.example'
refuse "choose another with --port" kubus ui --no-open --port "${address##*:}"
curl -sSN -m 60 "$address/history/v1/events?follow=true&kind=ns&limit=1" -H "$secret" >"$work/events" &
eventually 20 start cat "$work/events"
equal 201 status "$address/api/v1/namespaces" -H "$secret" -H 'Content-Type: application/json' -d '{"metadata": {"name": "shop"}}'
wait $!
expect '"name":"shop"' cat "$work/events"
kill_component gateway
eventually 20 200 status "$address/api/v1/pods" -H "$secret"
stop_ui

say "with a user's kubeconfig"
kubus user create ann --role view -n shop --kubeconfig "$work/ann.yaml" >/dev/null
SSH_CONNECTION="192.0.2.1 50000 192.0.2.2 22" start_ui --kubeconfig "$work/ann.yaml" -n shop --no-open
expect "ssh -N -o ExitOnForwardFailure=yes -L 127.0.0.1:${address##*:}:127.0.0.1:${address##*:} " cat "$work/ui.out"
equal 200 status "$address/api/v1/namespaces/shop/pods" -H "$secret"
equal 403 status "$address/api/v1/pods" -H "$secret"
expect "The link works once" cat "$work/ui.out" # no offer of Enter without a terminal
kubus user delete ann >/dev/null
# To the page, 401 would mean that it needs a new link. The command may have ended already.
[[ $(status "$address/api/v1/pods" -H "$secret" 2>/dev/null) != 401 ]] || { say "FAILED: 401 was passed on"; exit 1; }
ui_fails "invalid, expired or revoked"
refuse "invalid, expired or revoked" kubus ui --kubeconfig "$work/ann.yaml" --no-open

say "a remote write names its own field manager"
kubus patch namespace shop -p '{"metadata": {"labels": {"a": "b"}}}' --kubeconfig "$KUBUS_STATE/kubeconfig" >/dev/null
equal 200 with_certificate "$server/api/v1/namespaces/shop"
expect '"manager":"kubus-remote"' cat "$work/answer"

say "an export whose server dies"
kubus export "$work/export.kubus" >/dev/null
start_ui --file "$work/export.kubus" --no-open
kill -KILL "$(pgrep -P "$ui" -f kubus-gateway)"
ui_fails "kubus-gateway ended"
say "ok"
