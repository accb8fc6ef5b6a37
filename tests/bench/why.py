"""Measures the diagnosis over HTTPS, in the cluster of problems.py."""
import json
import time
from types import ModuleType
from typing import Any

import busy

SECONDS = 7


def offers_undo(bench: ModuleType, cluster: Any, deployment: str) -> bool:
    return "kubus undo" in bench.output(bench.BIN / "kubus", "why", f"deployment/{deployment}", "--state", cluster.state)


def break_deployment(bench: ModuleType, cluster: Any, name: str) -> None:
    """Creates a Deployment that works, and lets a person's change crash it. Returns when `why` offers the undo."""
    def kubus(*args: str, **options: str) -> str:
        return str(bench.output(bench.BIN / "kubus", *args, "--state", cluster.state, **options))

    def apply(port: str, annotations: dict[str, str]) -> None:
        container = {"name": "web", "image": "web:1", "env": [{"name": "PORT", "value": port}]}
        template = {"metadata": {"labels": {"app": name}, "annotations": annotations}, "spec": {"containers": [container]}}
        spec = {"replicas": 3, "selector": {"matchLabels": {"app": name}}, "template": template}
        kubus("apply", "-f", "-", input=json.dumps({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}))

    apply("8080", {})
    kubus("rollout", "status", f"deployment/{name}", "--timeout", "120")
    time.sleep(5)  # a Pod that ran no longer than the crashing ones proves nothing
    apply("80B0", {"kubus.io/fake-exit": "1 after 1s"})
    for _ in range(120):
        if offers_undo(bench, cluster, name):
            return
        time.sleep(0.5)
    raise SystemExit(f"why offers no undo for deployment/{name}")


def measure(bench: ModuleType, cluster: Any, name: str, namespace: str, deployment: str, out: busy.Figures) -> None:
    """Asks again and again why a Deployment crashes: with its cause, its output and the dry run of its way back."""
    path = f"/history/v1/diagnosis?kind=deployments&namespace={namespace}&name={deployment}"
    figures = busy.result_of(busy.start_https_load(bench, cluster, "get", path, SECONDS))
    if figures["failed"]:
        raise SystemExit(f"{name}: {figures['failed']} requests failed")
    out[f"{name}.p50"], out[f"{name}.p99"] = figures["p50_ms"], figures["p99_ms"]
