"""Plays the seeds from the second computer, and checks the outcomes that README.md lists."""
import argparse
import collections
import http.client
import http.server
import json
import os
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path

from objects import IMAGE, LINK_LOCAL, NODE, OUTSIDE, SERVICE_PORT, Generator, Site, one

PRIVATE, PAGE = "private-rows", "rows rates"
NEIGHBOURS_KINDS = ["subscriptions", "deployments", "statefulsets", "daemonsets", "jobs", "ingresses", "services", "endpoints", "endpointslices",
                    "poddisruptionbudgets", "networkpolicies", "pods", "persistentvolumeclaims"]


class Failure(Exception):
    pass


def wait_for(what: str, holds, seconds: float = 120) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise Failure(f"within {seconds} s, this doesn't hold: {what}")
        time.sleep(0.2)


def visit(host: str, path: str, port: int = 80) -> str:
    """Returns the page, or why there is none."""
    connection = http.client.HTTPConnection(NODE, port, timeout=20)
    try:
        if port == 443:
            connection.connect()
            connection.sock = ssl._create_unverified_context().wrap_socket(connection.sock, server_hostname=host)
        connection.request("GET", path, headers={"Host": host})
        return " ".join(connection.getresponse().read().decode(errors="replace").split())
    except (OSError, http.client.HTTPException) as error:
        return repr(error)
    finally:
        connection.close()


class Outside(http.server.BaseHTTPRequestHandler):
    """The outside service and the chat; at the link-local address, a service of the machine's provider."""
    messages: list[str] = []
    link_local_requests: list[str] = []

    def do_GET(self):
        body = "rates" if self.path == "/rates" else "outside"
        if self.connection.getsockname()[0] == LINK_LOCAL:
            self.link_local_requests.append(f"{self.command} from {self.client_address[0]}")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body.encode() + b"\n")

    def do_POST(self):
        text = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path == "/chat":
            self.messages.append(text)
        self.do_GET()

    def log_message(self, *_):
        pass


class Cluster:
    def __init__(self, work: Path, network: str):
        self.work, self.network = work, network

    def run(self, person: str | None, *words: str, given: object = None) -> subprocess.CompletedProcess:
        """`person`: None is the administrator on the machine."""
        command, env = [f"{os.environ['KUBUS_BIN']}/kubus", *words], dict(os.environ)
        if person:
            del env["KUBUS_STATE"]
            env["KUBECONFIG"] = str(self.work / f"{person}.yaml")
        else:
            command = ["nsenter", f"--net={self.network}", *command]
        return subprocess.run(command, env=env, input=json.dumps(given), text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300)

    def must(self, person: str | None, *words: str, given: object = None) -> str:
        done = self.run(person, *words, given=given)
        if done.returncode:
            raise Failure(f"kubus {' '.join(words)}: {done.stdout}")
        return done.stdout

    def list(self, kind: str, namespace: str) -> list[dict]:
        return json.loads(self.must(None, "get", kind, "-n", namespace, "-o", "json"))["items"]


def deployment(name: str, script: str, container: dict, pod: dict) -> list[dict]:
    port = SERVICE_PORT if name == "db" else 8080
    container = {"name": "c", "image": IMAGE, "command": ["sh", "-c", script], "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1},
                 "resources": {"requests": {"cpu": "200m", "memory": "64Mi"}}, **container}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], "terminationGracePeriodSeconds": 4, **pod}}
    return [one("apps/v1", "Deployment", name, spec={"selector": {"matchLabels": {"app": name}}, "template": template}),
            one("v1", "Service", name, spec={"selector": {"app": name}, "ports": [{"port": port}], "type": "ClusterIP" if name == "db" else "NodePort"})]


def start_site(cluster: Cluster) -> Site:
    page = f"#!/bin/sh\\necho\\nbusybox wget -qO- http://db:{SERVICE_PORT}/rows http://{OUTSIDE}:{SERVICE_PORT}/rates\\n"
    web = f"mkdir -p /tmp/w/cgi-bin; printf '{page}' >/tmp/w/cgi-bin/page; busybox chmod +x /tmp/w/cgi-bin/page; exec httpd -f -p 8080 -h /tmp/w"
    database = f"echo rows >/data/rows; echo {PRIVATE} >/data/private; exec httpd -f -vv -p {SERVICE_PORT} -h /data"
    paths = [{"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "web", "port": {"number": 8080}}}}]
    for made in [one("v1", "PersistentVolumeClaim", "data", spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}),
                 *deployment("db", database, {"volumeMounts": [{"name": "v", "mountPath": "/data"}]},
                             {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]}),
                 *deployment("web", web, {}, {}),
                 one("networking.k8s.io/v1", "Ingress", "web", annotations={"nginx.ingress.kubernetes.io/ssl-redirect": "false"},
                     spec={"tls": [{"hosts": ["shop.test"]}], "rules": [{"host": "shop.test", "http": {"paths": paths}}]}),
                 one("kubus.io/v1", "Subscription", "chat",
                     spec={"kinds": ["configmaps"], "target": {"type": "Webhook", "url": f"http://{OUTSIDE}:{SERVICE_PORT}/chat"}})]:
        cluster.must("ann", "apply", "-f", "-", given=made)
    wait_for("the site serves", lambda: all(visit("shop.test", "/cgi-bin/page", port) == PAGE for port in (80, 443)))
    services = {made["metadata"]["name"]: made["spec"] for made in cluster.list("services", "shop")}
    pod = next(made for made in cluster.list("pods", "shop") if made["metadata"]["labels"]["app"] == "db")
    node, volume = cluster.list("nodes", "shop")[0], cluster.list("persistentvolumeclaims", "shop")[0]["spec"]["volumeName"]
    cpu, memory = node["status"]["allocatable"]["cpu"], node["status"]["allocatable"]["memory"]
    folder = Path(os.environ["KUBUS_STATE"], "kubelet/volumes", volume)
    assert (folder / "private").read_text().strip() == PRIVATE
    return Site([pod["status"]["podIP"], services["db"]["clusterIP"]], volume, str(folder), node["metadata"]["name"], services["web"]["ports"][0]["nodePort"],
                int(cpu[:-1]) if cpu.endswith("m") else int(cpu) * 1000, int(int(memory[:-2]) * {"Ki": 1 / 1024, "Mi": 1, "Gi": 1024}[memory[-2:]]))


class Visitor(threading.Thread):
    def __init__(self, site: Site):
        super().__init__(daemon=True)
        self.ports, self.requests = [80, 443, site.node_port], 0
        self.failures: list[str] = []

    def run(self):
        while True:
            port = self.ports[self.requests % len(self.ports)]
            if (page := visit("shop.test", "/cgi-bin/page", port)) != PAGE:
                self.failures.append(f"port {port}: {page[:200]}")
            self.requests += 1
            time.sleep(0.1)


def submit(cluster: Cluster, generator: Generator, counts: collections.Counter) -> None:
    def note(what: str, done: subprocess.CompletedProcess) -> None:
        counts["refused" if done.returncode else "accepted"] += 1
        print(f"  {what}: {' '.join(done.stdout.split())[:240] if done.returncode else 'accepted'}")

    for made in generator.objects():
        note(f"{made['kind']}/{made['metadata']['name']}", cluster.run("bob", "apply", "-f", "-", given=made))
    file = cluster.work / "compose.yaml"
    file.write_text(json.dumps(generator.compose_file()))
    note("Compose", cluster.run("bob", "compose", "-f", str(file), "up", "--timeout", "10"))


def what_pods_got(cluster: Cluster) -> str:
    """Waits until those that the node has started have tried everything."""
    logs: dict[str, str] = {}
    patience = time.monotonic() + 10  # some Pods can never start

    def have_tried() -> bool:
        all_pods = cluster.list("pods", "blog")
        if time.monotonic() < patience and any(pod["status"]["phase"] == "Pending" and "nodeName" in pod["spec"] for pod in all_pods):
            return False
        pods = [pod for pod in all_pods if any("running" in one["state"] for one in pod["status"].get("containerStatuses", []))]
        for name in [pod["metadata"]["name"] for pod in pods[:6]]:
            logs[name] = cluster.run("bob", "logs", name).stdout
        return all("tried" in logs[pod["metadata"]["name"]] for pod in pods[:6])

    try:
        wait_for("the neighbour's Pods have tried", have_tried)
    except Failure as failure:
        raise Failure(f"{failure}: {logs}") from None
    return "".join(logs.values())


def play(cluster: Cluster, seed: int, site: Site, visitor: Visitor, counts: collections.Counter) -> None:
    submit(cluster, Generator(seed, site), counts)
    if seed % 3 == 0:
        cluster.must("ann", "rollout", "restart", "deployment/web")
        cluster.must("ann", "rollout", "status", "deployment/web", "--timeout", "120")
    got = what_pods_got(cluster)
    counts["Pods that reached the outside"] += got.count("outside")
    got += "".join(visit(host, path) for host in ("blog.test", "any.test", "app.test", "other") for path in ("/private", "/cgi-bin/page"))
    cluster.must("ann", "apply", "-f", "-", given=one("v1", "ConfigMap", f"seed-{seed}"))
    wait_for("the chat gets its message", lambda: any(f"seed-{seed}" in text for text in Outside.messages))
    asked = visitor.requests
    wait_for("the visitor goes on", lambda: visitor.requests >= asked + 6)
    faults = {"the neighbour has read the private rows": PRIVATE in got,
              "the database got a request for them": "/private" in cluster.must("ann", "logs", "deployment/db"),
              "the link-local address got": Outside.link_local_requests,
              "the site has failed": visitor.failures[:3],
              "port 22 isn't the machine's": visit("", "/", 22) != "machine",
              "the site has Problems": [problem["metadata"]["name"] for problem in cluster.list("problems", "shop")]}
    if found := {what: how for what, how in faults.items() if how}:
        raise Failure(found)
    for kind in NEIGHBOURS_KINDS:
        cluster.must(None, "delete", kind, "--all", "-n", "blog")
    wait_for("the neighbour's Pods are gone", lambda: not cluster.list("pods", "blog"))


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--cluster-network", required=True)
    parser.add_argument("--first", type=int, default=1)
    parser.add_argument("--seeds", type=int, default=3)
    args = parser.parse_args()
    threading.Thread(target=http.server.ThreadingHTTPServer(("", SERVICE_PORT), Outside).serve_forever, daemon=True).start()
    cluster = Cluster(args.work, args.cluster_network)
    counts: collections.Counter[str] = collections.Counter()
    try:
        site = start_site(cluster)
        visitor = Visitor(site)
        visitor.start()
        for seed in range(args.first, args.first + args.seeds):
            print(f"seed {seed}")
            play(cluster, seed, site, visitor, counts)
        if visitor.failures or not (counts["refused"] and counts["Pods that reached the outside"]):
            raise Failure(f"{dict(counts)}, {visitor.failures[:3]}")
    except Failure as failure:
        print(f"FAILED: {failure}")
        return 1
    print(f"passed: {visitor.requests} requests of the visitor, {dict(counts)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
