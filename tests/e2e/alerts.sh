#!/usr/bin/env bash
# Alerts through a real ntfy and a real SMTP server, the heartbeat, and credentials. Every address is one of this test's own network namespace.
[[ $EUID == 0 ]] && command -v ntfy >/dev/null && /usr/bin/python3 -c 'import aiosmtpd' || exit 77
[[ ${1:-} == inside ]] || exec unshare --net "$0" inside
source "$(dirname "$0")/lib.sh"
make_own_network
host=192.0.2.20 got=$work/got
ip address add $host/32 dev outside
mkdir "$got"
openssl req -x509 -newkey ed25519 -nodes -subj /CN=mail -addext subjectAltName=IP:$host -keyout "$got/tls.pem" -out "$work/ca.pem" 2>/dev/null
cat "$work/ca.pem" >>"$got/tls.pem"
/usr/bin/python3 "$(dirname "$0")/alerts_servers.py" $host "$got" kubus@example.org a/b 2>"$work/servers.log" &
ntfy serve --listen-http $host:80 --visitor-request-limit-burst 100000 >"$work/ntfy.log" 2>&1 &
phone() { curl -fs "http://$host/$1/json?poll=1" | jq -r '"\(.priority) \(.title) | \(.message)"'; }
mail() { kubus subscribe problems -n shop --name mail --test --email "$1?from=kubus@example.org&to=a@example.org,b@example.org" "${@:2}"; }
crash() {
  kubus apply -n shop "${@:3}" -f - <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: $1}}
  template: {metadata: {labels: {app: $1}, annotations: {${2-kubus.io/fake-exit: 1 after 0s}}}, spec: {containers: [{name: c, image: i}]}}
YAML
}
kubus up --hollow 1 --api-port 0 --bus-port 0 --allow-subscription-addresses $host/32 >/dev/null
echo '{apiVersion: v1, kind: Namespace, metadata: {name: shop}}' | kubus apply -f - >/dev/null
eventually 30 "" curl -fs http://$host:8000/up http://$host/v1/health --fail-early

say "E-mail needs TLS, a trusted certificate, a login and a permitted address"
login=kubus@example.org:a%2Fb
refuse "isn't trusted" mail smtps://$login@$host
refuse "offers no STARTTLS" mail smtp://$login@$host:25 --ca-file "$work/ca.pem"
refuse "Login denied" mail smtp://kubus:wrong@$host --ca-file "$work/ca.pem"
refuse "--allow-subscription-addresses" mail smtps://$login@localhost
[[ ! -e $got/mail ]]
expect "smtp://$host:587 accepted a sample" mail smtp://$login@$host --ca-file "$work/ca.pem"
touch "$got/no-plain" "$got/defer"
expect "smtps://$host:465 accepted a sample" mail smtps://$login@$host --ca-file "$work/ca.pem"
equal 2 grep -c 'to=a@example.org,b@example.org subject=\[default\] Test' "$got/mail"

say "Neither a deferred recipient, a refused one nor refused content keeps an e-mail from the others"
refuse "refuses recipient number 3 (550)" kubus subscribe nodes --name typo --test --ca-file "$work/ca.pem" \
  --email "smtp://$login@$host?from=kubus@example.org&to=c@example.org,d@example.org,gone@example.org"
kubus delete subscription typo >/dev/null
kubus subscribe configmaps -n shop --name team --ca-file "$work/ca.pem" \
  --email "smtp://$login@$host?from=kubus@example.org&to=c@example.org,late@example.org" >/dev/null
for name in first casino second; do echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $name}}" | kubus apply -n shop -f - >/dev/null; done
eventually 30 "created configmap/second" grep '^to=c@example.org ' "$got/mail"

say "Only the service's own confirmation is a delivery"
refuse "web page after a redirect" kubus subscribe problems --name page --webhook http://$host:8000/moved --test
refuse "no such check" kubus subscribe --name page --heartbeat http://$host:8000/unknown --test
kubus delete subscription page >/dev/null
eventually 30 "defers recipient number 2 (450)" kubus get subscription team -n shop -o 'jsonpath={.status.lastError}'
rm "$got/defer"

say "No credential stays in a Subscription, and each reaches its target"
echo '{"is": "{{name}} {{type}} {{ending}}"}' >"$work/template"
for _ in created repeated; do
  expect accepted kubus subscribe problems -A --ntfy http://$host/hush --test
  expect accepted kubus subscribe problems -n shop --json http://$host:8000/json/hush --header X-Api-Key=hush --template "$work/template" --test
done
expect accepted kubus subscribe problems -n shop --pagerduty http://hush@$host:8000 --severity critical --test
expect accepted kubus subscribe problems --name own --ntfy http://$host/own --group off --test
equal false kubus get subscription own -o 'jsonpath={.spec.group}'
equal true kubus get subscription problems-ntfy -o 'jsonpath={.spec.group}'
expect accepted kubus subscribe --heartbeat http://$host:8000/beat/hush --every 5s --test
equal "" sed -n '/hush\|a%2Fb/p' <(kubus get subscriptions -A -o yaml)
expect "POST /json/hush key=hush" cat "$got/json"
expect '"routing_key":"hush"' cat "$got/v2"
eventually 30 "GET /beat/hush" sed -n 3p "$got/beat"

say "The deferred recipient has caught up meanwhile"
eventually 30 second sed -n '/^to=late@example.org .*| .*first.*reported.*second/p' "$got/mail"
equal 1 grep -c '^to=c@example.org.*configmap/first' "$got/mail"

say "A crash, a revert and a deleted namespace are reported as what they are"
crash web >/dev/null
eventually 60 "5 [default] Problem: deployment/web in shop (Crashing) | 🔴 Problem: " phone hush
eventually 30 "subject=[default] Problem: deployment/web in shop (Crashing) | 🔴 Problem: " cat "$got/mail"
kubus delete problem deployment.web -n shop >/dev/null
eventually 30 "web resolved unconfirmed" cat "$got/json"
eventually 30 "2 Problems in the last hour" kubus why deployment/web -n shop
expect "(Crashing)" kubus why deployment/web -n shop
crash api "" >/dev/null
eventually 30 1 kubus get deployment api -n shop -o 'jsonpath={.status.readyReplicas}'
refuse reverted crash api "kubus.io/fake-exit: 1 after 0s" --guard 1m
eventually 30 "It has reverted a change, because deployment/api failed" phone hush
kubus delete namespace shop >/dev/null
eventually 60 "Deleted: deployment/web in shop" phone hush
equal "" sed -n '/Resolved: deployment.web/p' <(phone hush)

say "A new Subscription catches up from a time or a revision"
kubus subscribe deployments -A --only created --since -1h --ntfy http://$host/past >/dev/null
eventually 30 "created deployment/api in shop" phone past
kubus subscribe namespaces --since 1 --ntfy http://$host/past >/dev/null
eventually 30 "created namespace/shop" phone past
refuse "lies in the future" kubus subscribe nodes --since 99999999 --nats nodes

say "The heartbeat stops with the controllers, and with the last Subscription to the cluster's Problems"
controllers=$(pid_of controllers)
kill -STOP "$controllers"
refuse "withheld: a write didn't pass" kubus subscribe --test --name heartbeat
kill -CONT "$controllers"
eventually 60 accepted kubus subscribe --test --name heartbeat
kubus subscribe problems -A --name narrow --where spec.subject.kind=CronJob --ntfy http://$host/narrow >/dev/null
kubus subscribe problems -A --nats unheard >/dev/null
kubus delete secret subscription-problems-ntfy >/dev/null
eventually 30 "withheld: no Subscription" kubus get subscription heartbeat
beats=$(wc -l <"$got/beat")
eventually 60 "Problem: subscription/problems-ntfy in default (NotDelivering)" phone own
equal "$beats" grep -c GET "$got/beat"
kubus subscribe problems -A --ntfy http://$host/hush >/dev/null
eventually 30 GET sed -n "$((beats + 1))p" "$got/beat"
