#!/usr/bin/env bash
# The range of node ports is widened and narrowed under existing Services.
source "$(dirname "$0")/lib.sh"

# service NAME [NODE_PORT [PORT]]
service() { echo "{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {type: NodePort, ports: [{port: ${3:-80}${2:+, nodePort: $2}}]}}"; }
create() { service "$@" | kubus apply -f -; }
port_of() { kubus get service "$1" -o json | jq ".spec.ports[0].nodePort${2:-}"; }
set_range() { kubus up --restart --service-node-port-range "$1" >/dev/null; }

say "a wide range"
kubus up --no-node --api-port 7443 --service-node-port-range 1-65535 >/dev/null
expect game kubus plan -f <(service game 25565)
create game 25565
refuse "already allocated" create api 7443
create any
equal true port_of any ' | . >= 30000 and . <= 32767'
refuse spec.serviceNodePortRange kubus apply --force-conflicts -f - <<<'{apiVersion: kubus.io/v1, kind: ClusterSettings, metadata: {name: cluster}, spec: {serviceNodePortRange: 9-8}}'

say "a narrow one, with one port that isn't well known"
set_range 1-1024
create game 25565 81
equal 25565 port_of game
refuse "valid range 1-1024" create other 25566
refuse "no port is left" kubus plan -f <(service one && echo --- && service two)
create one
equal 1024 port_of one
refuse "no port is left" create two

say "a wider range includes the kept port again"
set_range 20000-32767
refuse "already allocated" create other 25565
say ok
