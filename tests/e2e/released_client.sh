#!/usr/bin/env bash
# A released program, with bindings from the released schemas and without a library, reads new credentials and follows a lane.
command -v flatc >/dev/null || exit 77
source "$(dirname "$0")/lib.sh"
released=$(cd "$(dirname "$0")/../release/released" && pwd)
cp -r "$released/python" "$work/program"
{ python3 -m venv "$work/venv" && "$work/venv/bin/pip" install -q nats-py==2.16.0 flatbuffers==25.12.19; } >"$work/pip.log" 2>&1 ||
  { say "skipped: packages cannot be had"; tail -n 3 "$work/pip.log"; exit 77; }

kubus up --no-node --api-port 0 --bus-port 0 >/dev/null
kubus user create old --may watch:configmaps/shop --out "$work/old.json" >/dev/null
create() { kubus create -f - <<<"{apiVersion: v1, kind: $1, metadata: {name: $2, namespace: '$3'}}" >/dev/null; }
create Namespace shop ""
create ConfigMap stored shop
KUBUS_SCHEMAS=$released/schemas "$work/venv/bin/python" "$work/program/subscribe.py" --credentials "$work/old.json" --lane configmaps \
  --namespace shop --state "$work/position" --after 1 >"$work/out" 2>&1 &
eventually 30 "Added  shop/stored  by admin" cat "$work/out"
create ConfigMap live shop
eventually 10 "Added  shop/live  by admin" cat "$work/out"
say ok
