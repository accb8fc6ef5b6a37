#!/usr/bin/env python3
"""Creates random Ingresses, Gateways, HTTPRoutes, Secrets and Services in the namespace "odd". The API refuses some; the others stay.
No rule has an exact host below "example", but wildcards and certificates may. usage: odd_routes.py KUBUS HTTP_PORT HTTPS_PORT SEED"""
import base64
import json
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

Json = dict[str, Any]
T = TypeVar("T")
KUBUS, HTTP_PORT, HTTPS_PORT, SEED = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4])
rng = random.Random(SEED)
GATEWAY_API = "gateway.networking.k8s.io/v1"
PIECES = ["a", "/", "%", "%[", "]", "(", ")", "(.*)", "$1", "$9", "${HOME}", "\\", "\\1", "'", '"', "#", " ", ",", ";", "é", "{", "}", "-", "--",
          "*", "+", "?", "|", ".", "=", "&", ":", "@", "if", "(?i)", "(*UTF)", "a{60000}", "(?<n>a)", "[[:x:]]", "\t", "\n", "0"]
ANNOTATIONS = {
    "app-root": ["/%", "%[src]", "#", "if"], "rewrite-target": ["/$2", "$9", "/?a=$1", "/%"], "use-regex": ["true"],
    "upstream-vhost": ["-", ":", "if"], "x-forwarded-prefix": ["%", "/'"], "affinity": ["cookie"], "session-cookie-name": [".", "-"],
    "session-cookie-domain": [".", "-"], "session-cookie-max-age": ["4294967295"], "backend-protocol": ["GRPC", "GRPCS", "HTTPS"],
    "proxy-read-timeout": ["1", "2073600"], "proxy-connect-timeout": ["2073600"], "proxy-body-size": ["1", "17179869183g"],
    "proxy-buffer-size": ["1", "128k"], "whitelist-source-range": ["0.0.0.0/0", "::/0", "192.0.2.1/0", "::ffff:192.0.2.1"],
    "auth-type": ["basic"], "auth-secret": ["users"], "auth-realm": ["if", "'", "a b"], "auth-signin": ["http://a.invalid/%[$host"],
    "auth-url": ["http://$host/a", "https://a.invalid:1/%", "http://s0.odd.svc/$request_uri"], "auth-response-headers": ["a,b"]}


def some(make: Callable[[], T], most: int, least: int = 0) -> list[T]:
    return [make() for _ in range(rng.randint(least, most))]


def part_of(fields: Json) -> Json:
    return {name: value for name, value in fields.items() if rng.random() < 0.5}


def text() -> str:
    short = "".join(some(lambda: rng.choice(PIECES), 4, 1))
    return short * rng.choice([1] * 12 + [200, 3000])


def word() -> str:
    return rng.choice(["a", "host", "content-length", "if", "-m", ".", "--", "x" * 300, "x" * 40000, text()])


def host() -> str:
    return rng.choice(["a.odd", "b.odd", "*.odd", "*.example", "ingress.invalid", "0", ".".join(["x" * 62] * 4)])


def name_of(prefix: str) -> str:
    return f"{prefix}{rng.randrange(4)}"


def ingress() -> Json:
    def backend() -> Json:
        return {"service": {"name": name_of("s"), "port": rng.choice([{"number": 80}, {"name": "http"}])}}

    def path() -> Json:
        return {"path": "/" + text(), "pathType": rng.choice(["Exact", "Prefix", "ImplementationSpecific"]), "backend": backend()}

    chosen = rng.sample(sorted(ANNOTATIONS), rng.randint(0, 8))
    annotations = {f"nginx.ingress.kubernetes.io/{key}": rng.choice([*ANNOTATIONS[key] * 3, text()]) for key in chosen}
    rules = some(lambda: {"host": rng.choice([host(), host(), ""]), "http": {"paths": some(path, 3, 1)}}, 2, 1)
    tls = some(lambda: {"secretName": name_of("c"), "hosts": some(host, 2)}, 2)
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"annotations": annotations},
            "spec": {"rules": rules, "tls": tls, **part_of({"defaultBackend": backend()})}}


def gateway() -> Json:
    def listener(name: str) -> Json:
        port = rng.choice([HTTP_PORT, HTTPS_PORT, 1, 65535])
        out = {"name": name, "port": port, "protocol": "HTTP", **part_of({"hostname": host()})}
        if port in (HTTPS_PORT, 1):
            out |= {"protocol": "HTTPS", "tls": {"certificateRefs": some(lambda: {"name": name_of("c")}, 2, 1)}}
        return out

    return {"apiVersion": GATEWAY_API, "kind": "Gateway", "spec": {"gatewayClassName": "kubus", "listeners": [listener(n) for n in "abc"]}}


def http_filter() -> Json:
    headers = part_of({"set": [{"name": word(), "value": text()}], "add": [{"name": word(), "value": word()}], "remove": [word()]})
    path = rng.choice([{"type": "ReplaceFullPath", "replaceFullPath": text()}, {"type": "ReplacePrefixMatch", "replacePrefixMatch": text()}])
    target = part_of({"hostname": word(), "path": path})
    return rng.choice([{"type": "RequestHeaderModifier", "requestHeaderModifier": headers},
                       {"type": "ResponseHeaderModifier", "responseHeaderModifier": headers},
                       {"type": "RequestRedirect", "requestRedirect": target}, {"type": "URLRewrite", "urlRewrite": target}])


def http_route() -> Json:
    def condition() -> Json:
        return {"name": word(), "value": text(), "type": rng.choice(["Exact", "RegularExpression"])}

    def match() -> Json:
        path = {"type": rng.choice(["Exact", "PathPrefix", "RegularExpression"]), "value": ("/" + text())[:500]}
        return part_of({"path": path, "headers": [condition()], "queryParams": [condition()], "method": "CONNECT"})

    def rule() -> Json:
        backends = some(lambda: {"name": name_of("s"), "port": 80, "weight": rng.choice([0, 1, 1000000])}, 2, 1)
        timeouts = {"request": rng.choice(["0s", "1ms", "1001ms", "99999h"])}
        return {"backendRefs": backends, **part_of({"matches": some(match, 2, 1), "filters": some(http_filter, 2, 1), "timeouts": timeouts})}

    return {"apiVersion": GATEWAY_API, "kind": "HTTPRoute",
            "spec": {"parentRefs": [{"name": name_of("g")}], "hostnames": some(host, 2), "rules": some(rule, 3, 1)}}


def key_pair(folder: Path) -> dict[str, bytes]:
    kind = rng.choice([["rsa:512"], ["rsa:2048"], ["ed25519"], ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
                       ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"], ["ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"]])
    names = ",".join("DNS:" + name for name in some(lambda: rng.choice([host(), "shop.example", "*", "!a", "[a"]), 3, 1))
    subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", *kind, "-subj", "/CN=odd", "-addext", "subjectAltName=" + names,
                    "-keyout", "key", "-out", "crt"], cwd=folder, check=True, capture_output=True)
    return {"tls.crt": (folder / "crt").read_bytes(), "tls.key": (folder / "key").read_bytes()}


def secret(data: dict[str, bytes]) -> Json:
    return {"apiVersion": "v1", "kind": "Secret", "data": {key: base64.b64encode(value).decode() for key, value in data.items()}}


def certificates() -> list[Json]:
    with tempfile.TemporaryDirectory() as folder:
        pairs = [key_pair(Path(folder)) for _ in range(4)]
    return [secret({"tls.crt": pair["tls.crt"] + rng.choice([b"", rng.choice(pairs)["tls.crt"]]),
                    "tls.key": rng.choice([pair, pair, rng.choice(pairs)])["tls.key"]}) for pair in pairs]


def passwords() -> Json:
    hashes = ["{PLAIN}" + text()[:50], "$apr1$.$" + "." * 22, "$1$a$" + "." * 22, "$2y$04$" + "9" * 53, "$6$a$" + "." * 43, "." * 13]
    return secret({"auth": "\n".join(some(lambda: f"{word()[:50]}:{rng.choice(hashes)}", 4, 1)).encode()})


def service() -> Json:
    port = {"name": "http", "port": 80, **part_of({"appProtocol": rng.choice(["kubernetes.io/h2c", "kubernetes.io/wss"])})}
    return {"apiVersion": "v1", "kind": "Service", "spec": {"clusterIP": "None", "ports": [port]}}


def endpoints(of: str) -> Json:
    kind, address = rng.choice([("IPv4", "127.0.0.2"), ("IPv4", "255.255.255.255"), ("IPv6", "2001:db8::1"), ("FQDN", "a.b.invalid")])
    return {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": {"labels": {"kubernetes.io/service-name": of}},
            "addressType": kind, "endpoints": [{"addresses": [address]}], "ports": [{"name": "http", "port": rng.choice([1, 65535])}]}


def main() -> None:
    objects = {"users": passwords()} | {f"c{i}": one for i, one in enumerate(certificates())}
    for i in range(4):
        objects |= {f"s{i}": service(), f"e{SEED}-{i}": endpoints(f"s{i}"), f"g{i}": gateway()}
    for i in range(15):
        objects |= {f"i{i}": ingress(), f"r{i}": http_route()}
    for name, one in objects.items():
        one["metadata"] = one.get("metadata", {}) | {"name": name, "namespace": "odd"}
    manifest = json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects.values())})
    applied = subprocess.run([KUBUS, "apply", "-f", "-"], input=manifest, text=True, capture_output=True, check=False)
    accepted = len(applied.stdout.splitlines())
    print(f"seed {SEED}: the API accepts {accepted} of {len(objects)} objects")
    if accepted < len(objects) // 2:
        sys.exit("FAILED: too few: " + applied.stderr[:2000])


main()
