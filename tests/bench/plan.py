"""The part of tests/bench/run about `kubus plan`: how long its answer takes, and how much it delays other writers."""
import json
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType
from typing import Any

import busy
import scale

SMALL_NODES, LARGE_NODES = 50, 1000
PODS_PER_NODE = 20
SECRETS, SECRET_BYTES = 200, 50_000  # like the releases of Helm
ROUNDS = 5
WRITES_PER_S, WRITE_S = 100, 20


def apply(bench: ModuleType, cluster: Any, *objects: dict[str, Any]) -> None:
    bench.output(bench.BIN / "kubus", "apply", "-f", "-", "--state", cluster.state, input="\n---\n".join(map(json.dumps, objects)))


def deployment(name: str, replicas: int, image: str) -> dict[str, Any]:
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "web", "image": image}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}


def service(name: str) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"selector": {"app": name}, "ports": [{"port": 80}]}}


def fill(bench: ModuleType, cluster: Any, nodes: int) -> None:
    """Runs PODS_PER_NODE Pods for each node, each behind a Service, and the Deployment `web` with three more."""
    count = max(1, nodes * PODS_PER_NODE // busy.REPLICAS)
    figures = scale.load(bench, cluster, "deployments", "load", count, busy.REPLICAS)
    if not figures or figures["count"] != figures["of"]:
        raise SystemExit("plan: not all Pods are Running")
    apply(bench, cluster, deployment("web", 3, "web:1"), service("web"), *(service(f"load-{i}") for i in range(count)))
    bench.output(bench.BIN / "kubus", "rollout", "status", "deployment/web", "--timeout", "120", "--state", cluster.state)
    time.sleep(5)  # for the last statuses, Events and EndpointSlices


def plan_ms(bench: ModuleType, cluster: Any, consequence: str, *args: str, **options: str) -> float:
    """Measures one plan, with the start of the process. Its answer must have that type of consequence."""
    began = time.monotonic()
    answer = json.loads(bench.output(bench.BIN / "kubus", "plan", *args, "-o", "json", "--state", cluster.state, **options))
    took = 1000 * (time.monotonic() - began)
    if consequence not in (c["type"] for c in answer["consequences"]):
        raise SystemExit(f"plan: the answer has no {consequence}: {answer}")
    return took


def median_of(once: Callable[[], float]) -> int:
    return round(statistics.median(once() for _ in range(ROUNDS)))


def measure(bench: ModuleType, directory: str, share: int, out: busy.Figures) -> None:
    with busy.new_cluster(bench, f"{directory}/small", SMALL_NODES) as cluster:
        fill(bench, cluster, SMALL_NODES)
        changed = json.dumps(deployment("web", 3, "web:2"))
        out["plan.answer_ms"] = median_of(lambda: plan_ms(bench, cluster, "PodsReplaced", "-f", "-", input=changed))
    with busy.new_cluster(bench, f"{directory}/large", LARGE_NODES // share) as cluster:
        fill(bench, cluster, LARGE_NODES // share)
        for i in range(SECRETS // share):
            apply(bench, cluster, {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"release-{i}"}, "stringData": {"release": "x" * SECRET_BYTES}})
        node = json.loads(bench.output(bench.BIN / "kubus", "get", "nodes", "-o", "json", "--state", cluster.state))["items"][-1]

        def drain() -> float:
            return plan_ms(bench, cluster, "PodsMoved", "drain", node["metadata"]["name"])

        out["plan.answer_ms.pods20k"] = median_of(drain)
        alone = cluster.load("touch", WRITES_PER_S, WRITE_S)["p99_ms"]
        with ThreadPoolExecutor() as pool:
            writer = pool.submit(cluster.load, "touch", WRITES_PER_S, WRITE_S)
            while not writer.done():
                drain()
        out["plan.write_ms.p99.without_plans"] = alone
        out["plan.added_write_ms.p99"] = round(writer.result()["p99_ms"] - alone, 2)
