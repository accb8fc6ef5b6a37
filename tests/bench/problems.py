"""The part of tests/bench/run about Problems: what the diagnosis costs, and how fast and how often it writes."""
import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from types import ModuleType
from typing import Any

import busy
import scale
import why

NODES, DEPLOYMENTS = 1000, 200  # of busy.REPLICAS Pods each
OPENED = 100  # Deployments of one crashing Pod
INCIDENT_PODS, INCIDENT_S = 1000, 300


@contextlib.contextmanager
def own_controllers(bench: ModuleType, cluster: Any, *args: str) -> Iterator[None]:
    """Replaces the cluster's controllers by a process with these options. The supervisor is suspended, or it would restart them."""
    pids = cluster.pids()
    os.kill(pids["supervisor"], signal.SIGSTOP)
    try:
        os.kill(pids["controllers"], signal.SIGTERM)
        command = [bench.BIN / "kubus-controllers", "--credentials", f"{cluster.state}/credentials/controllers.json", *args]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
            try:
                scale.load(bench, cluster, "deployments", "first", 1, 1)  # waits for the election
                yield
            finally:
                process.terminate()
    finally:
        os.kill(pids["supervisor"], signal.SIGCONT)


def running_per_s(bench: ModuleType, cluster: Any, share: int) -> float:
    figures = scale.load(bench, cluster, "deployments", "load", DEPLOYMENTS // share, busy.REPLICAS)
    if not figures or figures["count"] != figures["of"]:
        raise SystemExit("problems: not all Pods are Running")
    return float(figures["per_s"])


def crashes(bench: ModuleType, cluster: Any, name: str, count: int, replicas: int, seconds: int) -> busy.Figures:
    figures: busy.Figures | None = scale.load(bench, cluster, "crashes", name, count, replicas, seconds)
    if not figures or figures["count"] != count:
        raise SystemExit(f"problems: not every crashing Deployment has a Problem: {figures}")
    return figures


def measure(bench: ModuleType, directory: str, share: int, out: busy.Figures) -> None:
    with busy.new_cluster(bench, f"{directory}/plain", NODES // share) as cluster, own_controllers(bench, cluster, "--no-problems"):
        without = running_per_s(bench, cluster, share)
    with busy.new_cluster(bench, f"{directory}/problems", NODES // share) as cluster, own_controllers(bench, cluster):
        rate = running_per_s(bench, cluster, share)
        out["hollow.running_per_s.with_diagnosis"], out["hollow.running_per_s.without_diagnosis"] = rate, without
        out["hollow.running_per_s.ratio"] = round(rate / without, 2)
        time.sleep(5)  # for the last statuses and Events of these Pods
        opened = crashes(bench, cluster, "opened", OPENED // share, 1, 0)
        out["problem.open_ms.p50"], out["problem.open_ms.p99"] = opened["p50_ms"], opened["p99_ms"]
        incident = crashes(bench, cluster, "incident", 1, INCIDENT_PODS // share, INCIDENT_S // share)
        out["problem.writes_per_incident"] = incident["writes"]
        why.break_deployment(bench, cluster, "edited")  # in the namespace of all the Running Pods
        why.measure(bench, cluster, "why.answer_ms", "default", "edited", out)
        if not why.offers_undo(bench, cluster, "edited"):
            raise SystemExit("problems: the measured answer has no undo")
        why.measure(bench, cluster, "why.answer_ms.large_incident", "incident", "incident-0", out)
