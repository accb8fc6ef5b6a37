#!/usr/bin/env python3
"""Creates random Ingresses, Gateways, routes, policies and their references in the namespace "odd". The API refuses some; the others stay.
No rule has an exact host directly below "example", but wildcards and certificates may. usage: odd_routes.py KUBUS HTTP_PORT HTTPS_PORT SEED"""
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
# The others of a group have no effect without its first annotation.
ANNOTATION_GROUPS = [
    {"enable-cors": ["true"], "cors-allow-origin": ["*", "https://*.odd, http://a:1", "-m", "**+", ","], "cors-allow-methods": ["*", "if", ""],
     "cors-allow-headers": ["*", "-", "a," * 2000], "cors-expose-headers": ["*", "--"], "cors-max-age": ["0", "4294967295"]},
    {"limit-rps": ["0", "1", "4294967295"], "limit-rpm": ["1", "4294967295"], "limit-connections": ["1", "4294967295"],
     "limit-burst-multiplier": ["0", "1000"], "limit-whitelist": ["::/0", "192.0.2.1," * 200 + "::1"]},
    {"auth-tls-secret": ["odd/a0", "odd/a1", "a2", "a3", "default/cert"], "auth-tls-verify-client": ["on", "off", "optional", "optional_no_ca"],
     "auth-tls-match-cn": ["CN=(a|b)", "-i", "("], "auth-tls-error-page": ["http://a.invalid/%", "if"],
     "auth-tls-pass-certificate-to-upstream": ["true"]},
    {"hsts": ["true"], "hsts-max-age": ["0", "4294967295"], "hsts-preload": ["true"]},
    {"permanent-redirect": ["https://a.invalid$request_uri", "http://a.invalid/%[src]"], "permanent-redirect-code": ["308", "200"]},
    {"temporal-redirect": ["https://$host/#", "/"]}, {"from-to-www-redirect": ["true"]},
    {"upstream-hash-by": ["$request_uri", "$http_a$cookie_b%", "a", "$host" * 300]}]
VARIABLES = ["$host", "$request_uri", "$uri", "$scheme", "$remote_addr", "$request_method", "$http_user_agent", "$arg_a", "$cookie_a"]


def some(make: Callable[[], T], most: int, least: int = 0) -> list[T]:
    return [make() for _ in range(rng.randint(least, most))]


def part_of(fields: Json) -> Json:
    return {name: value for name, value in fields.items() if rng.random() < 0.5}


def text() -> str:
    short = "".join(some(lambda: rng.choice(PIECES), 4, 1))
    return short * rng.choice([1] * 12 + [200, 3000])


def word() -> str:
    return rng.choice(["a", "host", "content-length", "if", "-m", ".", "--", "x" * 300, "x" * 40000, text()])


def mostly(*sane: str) -> str:
    return text() if rng.random() < 0.15 else rng.choice(sane)


def host() -> str:
    return rng.choice(["a.odd", "www.a.odd", "www.shop.example", f"h{rng.randrange(99)}.odd", "b.odd", "*.odd", "*.example", "ingress.invalid", "0", ".".join(["x" * 62] * 4)])


def name_of(prefix: str) -> str:
    return f"{prefix}{rng.randrange(4)}"


def quoted(value: str) -> str:
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


def directive() -> str:
    name, value = mostly("X-A", "Host", "Content-Length", "if", "-m"), mostly("", "a b", "%[src]", "'#", "$host" * 200, *VARIABLES)
    return rng.choice([
        f"add_header {quoted(name)} {quoted(value)}{rng.choice(['', ' always'])};", f"more_set_headers {quoted(name + ': ' + value)};",
        f"proxy_set_header {quoted(name)} {quoted(value)};", f"more_clear_headers {quoted(name)};", f"proxy_hide_header {quoted(name)};",
        f"return {rng.choice([200, 204, 301, 304, 308, 403, 599])} {quoted(value)};", f"return {rng.choice([0, 100, 301, 404, 444, 999])};",
        f"rewrite {quoted(mostly('^/(.*)$', '^', '-i'))} {quoted(mostly('/$1', '/$9?', 'https://$host/%'))} permanent;",
        "deny all;", f"allow {mostly('::/0', '192.0.2.1')}; deny all;"])


def snippet(of_server: bool) -> str:
    def part() -> str:
        body = " ".join(some(directive, 2, 1))
        test = f"{rng.choice(VARIABLES)} {rng.choice(['=', '!=', '~', '!~*'])} {quoted(mostly('a', '', '--', '}'))}"
        location = f"location {rng.choice(['', '=', '^~', '~', '~*'])} {quoted('/' + mostly('', 'a', '(a|b)'))}"
        return rng.choice([body, f"if ({test}) {{ {body} }}", *[f"{location} {{ {body} }}"] * (2 * of_server)])

    return "\n".join(some(part, 2, 1) * rng.choice([1] * 9 + [20]))


def annotations() -> Json:
    out = {key: mostly(*ANNOTATIONS[key]) for key in rng.sample(sorted(ANNOTATIONS), rng.randint(0, 8))}
    for group in rng.sample(ANNOTATION_GROUPS, rng.randint(0, 3)):
        out |= {key: mostly(*group[key]) for key in [next(iter(group)), *part_of(group)]}
    out |= rng.choice([{}, {"server-snippet": snippet(of_server=True)}, {"configuration-snippet": snippet(of_server=False)}])
    if "auth-url" in out:
        out |= part_of({"auth-snippet": f"proxy_set_header {mostly('X-A', 'Host')} {quoted(mostly('', *VARIABLES))};"})
    return {f"nginx.ingress.kubernetes.io/{key}": value for key, value in out.items()}


def ingress() -> Json:
    def backend() -> Json:
        return {"service": {"name": name_of("s"), "port": rng.choice([{"number": 80}, {"name": "http"}])}}

    def path() -> Json:
        return {"path": "/" + text(), "pathType": rng.choice(["Exact", "Prefix", "ImplementationSpecific"]), "backend": backend()}

    rules = some(lambda: {"host": rng.choice([host(), host(), ""]), "http": {"paths": some(path, 3, 1)}}, 2, 1)
    tls = some(lambda: {"secretName": name_of("c"), "hosts": some(host, 2)}, 2)
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"annotations": annotations()},
            "spec": {"rules": rules, "tls": tls, **part_of({"defaultBackend": backend()})}}


def authority_refs() -> list[Json]:
    return some(lambda: {"group": "", "kind": mostly("ConfigMap", "Secret"), "name": name_of("a")}, 2, 1)


def gateway_tls() -> Json:
    def clients() -> Json:
        return {"validation": {"caCertificateRefs": authority_refs(), **part_of({"mode": "AllowInsecureFallback"})}}

    ports = [{"port": rng.choice([HTTP_PORT, HTTPS_PORT, 1]), "tls": part_of(clients())}]
    return part_of({"frontend": {"default": clients(), **part_of({"perPort": ports})}, "backend": {"clientCertificateRef": {"name": name_of("c")}}})


def gateway() -> Json:
    def listener(name: str) -> Json:
        port = rng.choice([HTTP_PORT, HTTPS_PORT, 1, 65535])
        out = {"name": name, "port": port, "protocol": "HTTP", **part_of({"hostname": host()})}
        if port in (HTTPS_PORT, 1):
            out |= {"protocol": "HTTPS", "tls": {"certificateRefs": some(lambda: {"name": name_of("c")}, 2, 1)}}
        return out

    addresses = some(lambda: {"type": "IPAddress", **part_of({"value": mostly("192.0.2.200", "127.0.0.1", "0.0.0.0", "::")})}, 2, 1)
    return {"apiVersion": GATEWAY_API, "kind": "Gateway",
            "spec": {"gatewayClassName": "kubus", "listeners": [listener(n) for n in "abc"], "tls": gateway_tls(), **part_of({"addresses": addresses})}}


def cors() -> Json:
    def items(*sane: str) -> list[str]:
        return sorted(set(some(lambda: mostly("*", *sane), 2)))

    origins = rng.choice([items("https://*", "https://*.odd", "http://a.odd:0"), [f"https://*.{'x' * 60}.a{i}" for i in range(64)]])
    return {"allowOrigins": origins, **part_of({"allowCredentials": True, "allowMethods": items("GET"), "allowHeaders": items("a", "%", "'#"),
                                                "exposeHeaders": items(word()), "maxAge": rng.choice([1, 2**31 - 1])})}


def http_filter() -> Json:
    headers = part_of({"set": [{"name": word(), "value": text()}], "add": [{"name": word(), "value": word()}], "remove": [word()]})
    path = rng.choice([{"type": "ReplaceFullPath", "replaceFullPath": text()}, {"type": "ReplacePrefixMatch", "replacePrefixMatch": text()}])
    target = part_of({"hostname": word(), "path": path})
    return rng.choice([{"type": "RequestHeaderModifier", "requestHeaderModifier": headers},
                       {"type": "ResponseHeaderModifier", "responseHeaderModifier": headers}, {"type": "CORS", "cors": cors()},
                       {"type": "RequestRedirect", "requestRedirect": target}, {"type": "URLRewrite", "urlRewrite": target}])


def condition() -> Json:
    return {"name": word(), "value": text(), "type": rng.choice(["Exact", "RegularExpression"])}


def route(kind: str, make_rule: Callable[[], Json]) -> Json:
    def rule() -> Json:
        backends = some(lambda: {"name": name_of("s"), "port": 80, "weight": rng.choice([0, 1, 1000000])}, 2, 1)
        return {"backendRefs": backends, **part_of({"filters": some(http_filter, 2, 1), **make_rule()})}

    return {"apiVersion": GATEWAY_API, "kind": kind,
            "spec": {"parentRefs": [{"name": name_of("g")}], "hostnames": some(host, 2), "rules": some(rule, 3, 1)}}


def http_route() -> Json:
    def match() -> Json:
        path = {"type": rng.choice(["Exact", "PathPrefix", "RegularExpression"]), "value": ("/" + text())[:500]}
        return part_of({"path": path, "headers": [condition()], "queryParams": [condition()], "method": "CONNECT"})

    return route("HTTPRoute", lambda: {"matches": some(match, 2, 1), "timeouts": {"request": rng.choice(["0s", "1ms", "1001ms", "99999h"])}})


def grpc_route() -> Json:
    def match() -> Json:
        method = part_of({"type": "RegularExpression", "service": mostly("a.B", ".", "^a|b$"), "method": mostly("Get", ".*", "(?i)a")})
        return {"method": method, **part_of({"headers": [condition()]})}

    return route("GRPCRoute", lambda: {"matches": some(match, 2, 1)})


def backend_policy() -> Json:
    targets = some(lambda: {"group": "", "kind": "Service", "name": name_of("s"), **part_of({"sectionName": mostly("http")})}, 2, 1)
    trusted: list[Json] = [{"caCertificateRefs": authority_refs()}, {"wellKnownCACertificates": mostly("System")}]
    names = rng.choice([[], [], [{"type": "Hostname", "hostname": host()}], [{"type": "URI", "uri": text()}]])
    return {"apiVersion": GATEWAY_API, "kind": "BackendTLSPolicy",
            "spec": {"targetRefs": targets, "validation": {"hostname": mostly("if", host()), "subjectAltNames": names, **rng.choice(trusted)}}}


def key_pair(folder: Path) -> dict[str, bytes]:
    kind = rng.choice([["rsa:512"], ["rsa:2048"], ["ed25519"], ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
                       ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"], ["ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"]])
    names = ",".join("DNS:" + name for name in some(lambda: rng.choice([host(), "shop.example", "*", "!a", "[a"]), 3, 1))
    subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", *kind, "-subj", "/CN=odd", "-addext", "subjectAltName=" + names,
                    "-keyout", "key", "-out", "crt"], cwd=folder, check=True, capture_output=True)
    return {"tls.crt": (folder / "crt").read_bytes(), "tls.key": (folder / "key").read_bytes()}


def secret(data: dict[str, bytes]) -> Json:
    return {"apiVersion": "v1", "kind": "Secret", "data": {key: base64.b64encode(value).decode() for key, value in data.items()}}


def authority(pairs: list[dict[str, bytes]]) -> bytes:
    pair = rng.choice(pairs)
    good = pair["tls.crt"]
    odd = [b"", text().encode(), good * 100, good + good[:200], good + pair["tls.key"], pair["tls.key"], good.replace(b"MI", b"AA", 1)]
    return rng.choice([good, rng.choice(odd)])


def certificates(pairs: list[dict[str, bytes]]) -> list[Json]:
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
    with tempfile.TemporaryDirectory() as folder:
        pairs = [key_pair(Path(folder)) for _ in range(4)]
    objects = [("users", passwords()), *[(f"c{i}", one) for i, one in enumerate(certificates(pairs))]]
    for i in range(4):
        objects += [(f"s{i}", service()), (f"e{SEED}-{i}", endpoints(f"s{i}")), (f"g{i}", gateway()), (f"r{i}", grpc_route()),
                    (f"a{i}", secret({"ca.crt": authority(pairs)})),
                    (f"a{i}", {"apiVersion": "v1", "kind": "ConfigMap", "data": {"ca.crt": authority(pairs).decode()}})]
    objects += [(f"p{i}", backend_policy()) for i in range(2)]
    for i in range(15):
        objects += [(f"i{i}", ingress()), (f"r{i}", http_route())]
    for name, one in objects:
        one["metadata"] = one.get("metadata", {}) | {"name": name, "namespace": "odd"}
    manifest = json.dumps({"apiVersion": "v1", "kind": "List", "items": [one for _, one in objects]})
    applied = subprocess.run([KUBUS, "apply", "-f", "-"], input=manifest, text=True, capture_output=True, check=False)
    accepted = len(applied.stdout.splitlines())
    print(f"seed {SEED}: the API accepts {accepted} of {len(objects)} objects")
    if accepted < len(objects) // 2:
        sys.exit("FAILED: too few: " + applied.stderr[:2000])


main()
