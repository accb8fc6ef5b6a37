"""The two sites that visitors watch, and the Pods that try connections. site.c is the program of all their Pods but the database."""
import json
import subprocess
from pathlib import Path
from typing import Any, NamedTuple

from lab import HERE, SWITCH, host

IMAGE, PORT = "kubus.local/site:1", 8080
BLOG_SERVICE = "10.96.0.77"  # fixed, so a knock needs no DNS; no Service gets such a low address by chance
# An egress rule keeps the intruder from the first, and an ingress rule from the second. The friend may reach both.
TARGETS = (SWITCH, BLOG_SERVICE)
Json = dict[str, Any]


class Site(NamedTuple):
    namespace: str
    host: str
    page: str
    parts: frozenset[str]


SHOP = Site("shop", "shop.test", "shop", frozenset({"web", "database"}))
BLOG = Site("blog", "blog.test", "page", frozenset({"blog"}))
SITES = (SHOP, BLOG)
ALL_PARTS = SHOP.parts | BLOG.parts
# The beginning of the command line of each part's process. PostgreSQL starts that one when it has recovered.
PROCESSES = {b"/site\0shop\0": "web", b"/site\0page\0": "blog", b"postgres: walwriter": "database"}


def build_image(folder: Path, programs: Path) -> Path:
    # The linker warns that a static program can't load plugins for names. It needs only DNS, which is built in.
    subprocess.run(["cc", "-static", "-O1", "-Wl,--no-warnings", "-o", folder / "site", HERE / "site.c"], check=True)
    host("sh", "-c", '"$@" >/dev/null', "-", programs / "kubus-image", "--name", IMAGE, "--add", f"{folder}/site=/site", "--entrypoint", "/site", "-o", folder / "site.tar")
    return folder / "site.tar"


def manifest(version: str, kind: str, name: str, **fields: object) -> str:
    return "---\n" + json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}) + "\n"


def template(name: str, arguments: list[str], container: Json | None = None, **spec: Any) -> Json:
    variables = [{"name": "NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}, {"name": "RES_OPTIONS", "value": "timeout:1 attempts:1"}]
    containers = [{"name": name, "image": IMAGE, "imagePullPolicy": "Never", "args": arguments, "env": variables, **(container or {})}]
    return {"metadata": {"labels": {"app": name}}, "spec": {"terminationGracePeriodSeconds": 2, "containers": containers, **spec}}


def workload(kind: str, pod: Json, **spec: Any) -> str:
    labels = pod["metadata"]["labels"]
    return manifest("apps/v1", kind, labels["app"], spec={"selector": {"matchLabels": labels}, "template": pod, **spec})


def rule(name: str, service: str, path: str = "/", path_type: str = "Prefix") -> Json:
    return {"host": name, "http": {"paths": [{"path": path, "pathType": path_type, "backend": {"service": {"name": service, "port": {"number": PORT}}}}]}}


def server(name: str, arguments: list[str], replicas: int, address: str = "") -> str:
    """Returns a Deployment and its Service."""
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {"matchLabels": {"app": name}}}
    pod = template(name, arguments, {"readinessProbe": {"tcpSocket": {"port": PORT}, "periodSeconds": 2}}, topologySpreadConstraints=[spread])
    return workload("Deployment", pod, replicas=replicas) + manifest("v1", "Service", name, spec={"selector": {"app": name}, "clusterIP": address, "ports": [{"port": PORT}]})


def ingress(site: Site, service: str) -> str:
    return manifest("networking.k8s.io/v1", "Ingress", service, spec={"rules": [rule(site.host, service)]})


def policy(name: str, app: str, **spec: Any) -> str:
    return manifest("networking.k8s.io/v1", "NetworkPolicy", name, spec={"podSelector": {"matchLabels": {"app": app}}, **spec})


def peer(namespace: str, labels: dict[str, str]) -> Json:
    return {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}, "podSelector": {"matchLabels": labels}}


def shop() -> str:
    """Has two replicas, so the Ingress must choose between a live Pod and a dead one."""
    return server("web", ["shop", "postgres.shop.svc.cluster.local."], 2) + ingress(SHOP, "web")


def blog() -> str:
    admitted = [peer("kube-system", {"app.kubernetes.io/name": "kubus-ingress"}), peer("street", {"app": "friend"})]
    return policy("blog", "blog", ingress=[{"from": admitted}]) + server("blog", ["page"], 1, BLOG_SERVICE) + ingress(BLOG, "blog")


def street() -> str:
    """Each machine has an intruder, because each enforces the policies by itself."""
    reports = {"to": [{"ipBlock": {"cidr": f"{SWITCH}/32"}}], "ports": [{"protocol": "UDP", "port": PORT}]}
    anywhere = [{"key": "node-role.kubernetes.io/control-plane", "operator": "Exists"}]
    return (policy("intruder", "intruder", policyTypes=["Egress"], egress=[reports, {"to": [peer("blog", {"app": "blog"})]}])
            + workload("DaemonSet", template("intruder", ["knock", "intruder", SWITCH, *TARGETS], tolerations=anywhere))
            + workload("Deployment", template("friend", ["knock", "friend", SWITCH, *TARGETS])))
