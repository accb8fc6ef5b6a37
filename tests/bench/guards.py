"""The part of tests/bench/run about Guards: the time from the event of a Problem to the revision of the revert, and the requests that a canary costs."""
import http.client
import json
import os
import pathlib
import statistics
import subprocess
import time
from datetime import datetime
from types import ModuleType
from typing import Any

import busy
import ingress

ROUNDS, PODS, NODES = 10, 1000, 20
REPLICAS, RATE = 5, 50
# It passes its probe whatever $STATUS is.
SERVER = r"""mkdir -p /tmp/w/cgi-bin; echo ok >/tmp/w/healthz
printf '%s\n' '#!/bin/sh' "printf 'Status: $STATUS x\r\n\r\n'" >/tmp/w/cgi-bin/order; chmod +x /tmp/w/cgi-bin/order
exec httpd -f -p 8080 -h /tmp/w"""


def deployment(name: str, replicas: int, source: str) -> dict[str, Any]:
    container = {"name": "c", "image": "i", "envFrom": [{"configMapRef": {"name": source}}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}}


def config(name: str, value: str) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"value": value}}


def shop(name: str, status: int) -> dict[str, Any]:
    out = deployment(name, REPLICAS, "")
    out["spec"]["template"]["spec"] = {"terminationGracePeriodSeconds": 1, "containers": [{
        "name": "c", "image": "kubus.local/web:1", "command": ["sh", "-c", SERVER], "env": [{"name": "STATUS", "value": str(status)}],
        "readinessProbe": {"httpGet": {"port": 8080, "path": "/healthz"}, "periodSeconds": 1}}]}
    return out


def failed_percent(port: int, host: str, seconds: int) -> float:
    began, failed = time.monotonic(), 0
    for number in range(RATE * seconds):
        time.sleep(max(0, began + number / RATE - time.monotonic()))
        connection = http.client.HTTPConnection("127.0.0.1", port)
        connection.request("GET", "/cgi-bin/order", headers={"Host": host})
        failed += connection.getresponse().status != 200
        connection.close()
    return 100 * failed / (RATE * seconds)


def try_canary(bench: ModuleType, cluster: Any, name: str) -> float:
    """Returns the share of failed requests in the minute after a release that answers only 500."""
    port = json.loads((pathlib.Path(cluster.state) / "config.json").read_text())["ingressHTTPPort"]
    kubus, state = bench.BIN / "kubus", ("--state", cluster.state)
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
               "spec": {"selector": {"app": name}, "ports": [{"name": "http", "port": 80, "targetPort": 8080}]}}
    ingress.apply(bench, cluster, shop(name, 200), service, ingress.ingress(name, f"{name}.example", name))
    bench.output(kubus, "rollout", "status", f"deployment/{name}", *state)
    time.sleep(5)  # the first route starts haproxy
    failed_percent(port, f"{name}.example", 20)
    release = pathlib.Path(cluster.state) / "release.json"
    release.write_text(json.dumps(shop(name, 500)))
    with subprocess.Popen([kubus, "apply", "-f", release, "--guard", "5m", "--canary", *state], stdout=subprocess.DEVNULL) as guard:
        share = failed_percent(port, f"{name}.example", 60)
    if guard.returncode != 3:
        raise SystemExit(f"guards: the canary's guard ended with {guard.returncode}")
    return share


def measure_canary(bench: ModuleType, directory: str, rounds: int, out: busy.Figures) -> None:
    options = ("--address", "127.0.0.1", "--ingress", "on", "--ingress-http-port", "0", "--ingress-https-port", "0")
    cluster = bench.Cluster(f"{directory}/canary", node=True, args=options)
    try:
        bench.output(bench.BIN / "kubus", "image", "import", bench.BIN.parent / "images/web.tar", "--state", cluster.state)
        out["guard.failed_requests_percent"] = round(statistics.median(try_canary(bench, cluster, f"shop{i}") for i in range(rounds)), 1)
    finally:
        cluster.down()


def measure(bench: ModuleType, directory: str, small: bool, out: busy.Figures) -> None:
    if os.geteuid() == 0 and not small:
        measure_canary(bench, directory, 3, out)
    cluster = bench.Cluster(f"{directory}/guards", args=("--hollow", str(NODES)))

    def kubus(*args: str, objects: tuple[dict[str, Any], ...] = (), code: int = 0) -> str:
        done = subprocess.run([bench.BIN / "kubus", *args, "--state", cluster.state], input="\n---\n".join(map(json.dumps, objects)),
                              capture_output=True, text=True, check=False)
        if done.returncode != code:
            raise SystemExit(f"guards: kubus {args[0]} ended with {done.returncode}: {done.stderr}")
        return done.stdout

    def time_of(revision: int) -> datetime:
        return datetime.fromisoformat(json.loads(kubus("events", "-A", "--since", str(revision - 1), "--until", str(revision), "-o", "json"))["time"])

    try:
        kubus("apply", "-f", "-", objects=(deployment("others", PODS // 10 if small else PODS, "first"),))
        kubus("rollout", "status", "deployment/others")
        for i in range(2 if small else ROUNDS):
            name = f"web{i}"
            kubus("apply", "-f", "-", objects=(config(name, "good"), deployment(name, 3, name)))
            kubus("rollout", "status", f"deployment/{name}")
            kubus("apply", "-f", "-", "--guard", "1m", objects=(config(name, "bad"), deployment(name, 3, "missing")), code=3)
        # The status is the last write of the revert's transaction.
        delays = sorted((time_of(int(guard["metadata"]["resourceVersion"])) - time_of(guard["status"]["problem"]["revision"])).total_seconds()
                        for guard in json.loads(kubus("get", "guards", "-o", "json"))["items"])
        out["guard.revert_ms"] = round(1000 * delays[len(delays) // 2], 1)
        out["guard.revert_ms.max"] = round(1000 * delays[-1], 1)
    finally:
        cluster.down()
