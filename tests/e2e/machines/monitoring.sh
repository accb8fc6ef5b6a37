#!/usr/bin/env bash
# Prometheus, configured as in the example, scrapes the components of a replicated cluster, and has data for every alert and panel.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
cp -r "$here/../../../compose/examples/monitoring" "$work"
files=$work/monitoring

make_lan a b c
on a kubus up --address 10.77.0.1 >/dev/null
read -ra join < <(on a kubus token create --control-plane)
on c "${join[@]}" >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null
cp "$work/a/pki/ca.crt" "$files"
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=prometheus -keyout "$files/prometheus.key" 2>/dev/null |
  openssl x509 -req -CA "$files/ca.crt" -CAkey "$work/a/pki/ca.key" -out "$files/prometheus.crt" 2>/dev/null
sed -i 's/scrape_interval: 15s/{scrape_interval: 1s, evaluation_interval: 1s}/; s/node-1, node-2/a, b/' "$files/prometheus.yml"
expect SUCCESS promtool check config "$files/prometheus.yml"
nsenter --net="$lab/a.net" prometheus --config.file "$files/prometheus.yml" --storage.tsdb.path "$work/samples" \
  --web.listen-address 127.0.0.1:9090 --log.level warn &
api() { on a curl -sS --fail-with-body --cacert "$files/ca.crt" --cert "$files/prometheus.crt" --key "$files/prometheus.key" "https://127.0.0.1:6443$1"; }
query() { on a curl -sS http://127.0.0.1:9090/api/v1/query --data-urlencode "query=$1"; }
holds() { eventually 60 '"value"' query "$1"; }

say "components answer with well-formed metrics"
for component in gateway store scheduler controllers {kubelet,proxy,dns,images,network}'&node=b'; do
  eventually 30 process_cpu_seconds_total api "/metrics?component=$component"
  api "/metrics?component=$component" | promtool check metrics
done
refuse "too long" api "/metrics?component=$(printf 'x%.0s' {1..5000})"
holds 'sum(up) == 10'

say "they count what happens"
refuse forbidden api /api/v1/secrets
on a kubus apply -f - >/dev/null <<<'{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {nodeSelector: {a: b}, containers: [{name: c, image: web}]}}'
holds 'apiserver_request_total{verb="LIST",resource="secrets",code="403"} == 1'
holds 'apiserver_storage_objects{resource="nodes"} == 3'
holds 'sum(leader_election_master_status) == 2'
holds 'kubelet_runtime_operations_total{instance="b"} > 0'
holds 'ALERTS{alertname="KubusPodsUnschedulable"}'

say "alerts and panels have data"
while read -r expression; do holds "$expression"; done < <(
  grep expr: "$files/alerts.yml" | grep -oE '[a-z]+(_[a-z]+){2,}'
  jq -r '.panels[].targets[].expr' "$files/dashboard.json"
)

expect "ok       connection" on b sh -c "kubus doctor || true"

say "a stopped machine raises an alert"
on b kubus down --force >/dev/null
holds 'ALERTS{alertname="KubusComponentDown",component="kubelet",instance="b"}'
say "passed"
