"""The part of tests/bench/run about Guards: the time from the event of a Problem to the revision of the revert."""
import json
import subprocess
from datetime import datetime
from types import ModuleType
from typing import Any

import busy

ROUNDS, PODS, NODES = 10, 1000, 20


def deployment(name: str, replicas: int, source: str) -> dict[str, Any]:
    container = {"name": "c", "image": "i", "envFrom": [{"configMapRef": {"name": source}}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}}


def config(name: str, value: str) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"value": value}}


def measure(bench: ModuleType, directory: str, small: bool, out: busy.Figures) -> None:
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
