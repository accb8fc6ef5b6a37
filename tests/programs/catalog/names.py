"""cert-manager and external-dns, with BIND and Pebble, the test CA of Let's Encrypt, on the switch."""
import base64
import json
import shutil

from lab import SWITCH, wait_for

from ..cluster import INGRESS_ADDRESS, PATIENCE, Cluster, site
from ..images import debian_root, image
from ..program import Program, from_tester, provide, version_of, without_subcharts

ZONE, DNS_PORT = "example.test", 5353
DNS_SERVER = f"{SWITCH}:{DNS_PORT}"
KEY = base64.b64encode(b"the key for updates of the zone.").decode()
BIND_PACKAGES = "bind9 bind9-dnsutils"


def start_bind(c: Cluster) -> None:
    if (root := c.work / "bind").exists():
        return
    shutil.copytree(debian_root(BIND_PACKAGES), root, symlinks=True)
    (root / "dev/null").touch()
    (root / "tmp/zone").write_text(f"$TTL 5\n@ SOA ns hostmaster 1 60 60 600 1\n@ NS ns\nns A {SWITCH}\n")
    (root / "tmp/named.conf").write_text(f"""
options {{ directory "/tmp"; listen-on port {DNS_PORT} {{ {SWITCH}; }}; listen-on-v6 {{ none; }}; recursion no; dnssec-validation no; notify no; }};
controls {{ }};
key "updates" {{ algorithm hmac-sha256; secret "{KEY}"; }};
zone "{ZONE}" {{ type primary; file "zone"; allow-update {{ key updates; }}; allow-transfer {{ key updates; }}; }};
""")
    c.serve("bind", "chroot", root, "/usr/sbin/named", "-g", "-c", "/tmp/named.conf")
    wait_for("BIND doesn't answer", lambda: addresses(c, f"ns.{ZONE}"))


def addresses(c: Cluster, name: str) -> list[str]:
    return c.run("chroot", c.work / "bind", "/usr/bin/dig", "+short", "-p", DNS_PORT, f"@{SWITCH}", name).split()


class CertManager(Program):
    title = "cert-manager"
    job = "gets a wildcard certificate by ACME and DNS, which the Ingress serves"

    def prepare(self) -> None:
        programs = from_tester("cert-manager")
        self.version = version_of(programs)
        self.chart, self.pebble = provide("cert-manager") / "source/deploy/charts/cert-manager", provide("pebble") / "bin/pebble"
        debian_root(BIND_PACKAGES)
        for name in ("controller", "webhook", "cainjector", "startupapicheck"):
            image(f"jetstack/cert-manager-{name}", {f"/{name}": programs / "bin" / name}, [f"/{name}"], 1000)

    def start_ca(self, c: Cluster) -> str:
        """Returns the certificate of the CA's own API. The root of the certificates that it issues goes to root.crt."""
        key, certificate, settings = c.work / "pebble.key", c.work / "pebble.crt", c.work / "pebble.json"
        c.run(*"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -addext".split(), f"subjectAltName=IP:{SWITCH}", "-keyout", key, "-out", certificate)
        settings.write_text(json.dumps({"pebble": {"listenAddress": f"{SWITCH}:14000", "managementListenAddress": f"{SWITCH}:15000",
                                                   "certificate": str(certificate), "privateKey": str(key),
                                                   "profiles": {"default": {"description": "90 days", "validityPeriod": 90 * 86400}}}}))
        c.serve("pebble", self.pebble, "-config", settings, "-dnsserver", DNS_SERVER, variables={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0"})
        root = wait_for("the CA doesn't answer", lambda: c.run("curl", "-fsS", "--cacert", certificate, f"https://{SWITCH}:15000/roots/0"))
        (c.work / "root.crt").write_text(root)
        return base64.b64encode(certificate.read_bytes()).decode()

    def install(self, c: Cluster) -> None:
        start_bind(c)
        values = {"crds": {"enabled": True}, "dns01RecursiveNameservers": DNS_SERVER, "dns01RecursiveNameserversOnly": True}
        c.helm("cert-manager", without_subcharts(self.chart, c), values)
        solver = {"nameserver": DNS_SERVER, "tsigKeyName": "updates", "tsigAlgorithm": "HMACSHA256", "tsigSecretSecretRef": {"name": "dns", "key": "key"}}
        acme = {"server": f"https://{SWITCH}:14000/dir", "caBundle": self.start_ca(c), "privateKeySecretRef": {"name": "account"}, "solvers": [{"dns01": {"rfc2136": solver}}]}
        c.apply(f"""---
{{apiVersion: v1, kind: Secret, metadata: {{name: dns}}, stringData: {{key: "{KEY}"}}}}
---
{{apiVersion: cert-manager.io/v1, kind: Issuer, metadata: {{name: acme}}, spec: {{acme: {json.dumps(acme)}}}}}""", "wildcard")

    def check(self, c: Cluster, turn: int) -> None:
        """Each turn changes the name, so the Ingress must also load the Secret's new certificate."""
        domain = f"turn-{turn}.{ZONE}"
        c.apply(f"""---
{{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {{name: wildcard}},
 spec: {{secretName: wildcard, dnsNames: ["*.{domain}"], issuerRef: {{name: acme}}}}}}
{site("web", "secure", f"www.{domain}", tls="wildcard")}""", "wildcard")
        request = ["curl", "-fsS", "--max-time", 5, "--cacert", c.work / "root.crt", "--resolve", f"www.{domain}:443:{INGRESS_ADDRESS}", f"https://www.{domain}/"]
        wait_for("the site has no valid certificate", lambda: c.run(*request).strip() == "secure", PATIENCE)


class ExternalDns(Program):
    title = "external-dns"
    job = "puts the name of an Ingress into a DNS server, and removes it"

    def prepare(self) -> None:
        self.folder = provide("external-dns")
        self.version = version_of(self.folder)
        debian_root(BIND_PACKAGES)
        image("external-dns/external-dns", {"/external-dns": self.folder / "bin/external-dns"}, ["/external-dns"], 65532)

    def install(self, c: Cluster) -> None:
        start_bind(c)
        options = {"host": SWITCH, "port": DNS_PORT, "zone": ZONE, "tsig-keyname": "updates", "tsig-secret": KEY, "tsig-secret-alg": "hmac-sha256"}
        values = {"provider": {"name": "rfc2136"}, "policy": "sync", "triggerLoopOnEvent": True, "txtOwnerId": "test", "domainFilters": [ZONE],
                  "extraArgs": [f"--rfc2136-{name}={value}" for name, value in options.items()] + ["--rfc2136-tsig-axfr"]}
        c.helm("external-dns", self.folder / "source/charts/external-dns", values)

    def check(self, c: Cluster, turn: int) -> None:
        host = f"shop-{turn}.{ZONE}"
        c.apply(site("web", "named", host), "named")
        found = wait_for("the name has no address", lambda: addresses(c, host), PATIENCE)
        for address in found:
            request = ["curl", "-fsS", "--max-time", 5, "--resolve", f"{host}:80:{address}", f"http://{host}/"]
            wait_for(f"{address} doesn't serve the site", lambda: c.run(*request).strip() == "named")  # noqa: B023
        wait_for("the former name stays", lambda: not addresses(c, f"shop-{turn - 1}.{ZONE}"), PATIENCE)
