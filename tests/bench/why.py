"""Measures the diagnosis over HTTPS, in the cluster of problems.py."""
from types import ModuleType
from typing import Any

import busy

SECONDS = 7


def measure(bench: ModuleType, cluster: Any, name: str, namespace: str, deployment: str, out: busy.Figures) -> None:
    """Asks again and again why a Deployment crashes: with its cause, its output and the dry run of its way back."""
    path = f"/history/v1/diagnosis?kind=deployments&namespace={namespace}&name={deployment}"
    figures = busy.result_of(busy.start_https_load(bench, cluster, "get", path, SECONDS))
    if figures["failed"]:
        raise SystemExit(f"{name}: {figures['failed']} requests failed")
    out[f"{name}.p50"], out[f"{name}.p99"] = figures["p50_ms"], figures["p99_ms"]
