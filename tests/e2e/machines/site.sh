# shellcheck shell=bash disable=SC2154,SC2034
# A site with a Pod on each machine, behind an Ingress, for the visitor on the machine "user". Source it after plane.sh and web.sh.
front=10.77.0.101

# start_site HOST…: all machines of the cluster.
start_site() {
  start_web "$@"
  on a kubus apply -f - >/dev/null <<'YAML'
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}
YAML
}
# holders ADDRESS HOST…: those of the machines that have the address, such as "[a]".
holders() {
  local host
  for host in "${@:2}"; do
    [[ -z $(on "$host" ip -o address show to "$1") ]] || echo "$host"
  done | xargs | sed 's/.*/[&]/'
}
# one_holder ADDRESS HOST…: prints "holder HOST"; fails unless there is exactly one.
one_holder() { holders "$@" | grep -xP '\[\w+\]' | tr -d '[]' | sed 's/^/holder /'; }
holder() { one_holder "$@" | cut -d ' ' -f 2; }
