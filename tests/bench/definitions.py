"""Custom resources: the rate of creates, the time until a new kind is served, and the memory of published definitions."""
import gzip
import json
import os
import pathlib
import sys
import time
from types import ModuleType

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
from tests.kubernetes.twin.servers import connect

SETTLE_S = 5


def measure_rates(bench: ModuleType, small: bool, out: dict[str, float]) -> None:
    compare = bench.ROOT / "tests/bench/compare"
    f = bench.figures(compare, "--work", "custom", "--rounds", 1 if small else 3)
    out["crd.creates_per_s"] = f["peer.kubus.custom_creates_per_s"]
    out["crd.creates_ratio_to_kubernetes"] = f["peer.times_better.custom_creates_per_s"]
    out["crd.creates_ratio_to_builtin"] = round(f["peer.kubus.custom_creates_per_s"] / f["peer.kubus.builtin_creates_per_s"], 2)
    f = bench.figures(compare, "--kubus-only", "--work", "definitions", "--definitions", 50 if small else 500, "--rounds", 1 if small else 3)
    out["crd.established_ms.p99"] = f["peer.kubus.established_ms.p99"]


def measure_memory(bench: ModuleType, directory: str, folder: pathlib.Path, out: dict[str, float]) -> None:
    """Installs the Lists in the folder's *.json.gz files. Then each kind is listed and written, which makes gateway and store compile its schema."""
    definitions = [item for path in sorted(folder.glob("*.json.gz")) for item in json.loads(gzip.decompress(path.read_bytes()))["items"]]
    cluster = bench.Cluster(f"{directory}/definitions")
    try:
        api = connect(pathlib.Path(cluster.state), pathlib.Path(directory))

        def memory() -> float:
            time.sleep(SETTLE_S)
            return sum(bench.pss_mb(pid) for pid in cluster.pids().values())

        before = memory()
        for definition in definitions:
            api.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
        out[f"crd.pss_mb.defs{len(definitions)}"] = round(memory() - before, 1)
        for spec in (definition["spec"] for definition in definitions):
            version = spec["group"] + "/" + next(v["name"] for v in spec["versions"] if v["storage"])
            path = f"/apis/{version}/{'namespaces/default/' if spec['scope'] == 'Namespaced' else ''}{spec['names']['plural']}"
            api.call("POST", path, {"apiVersion": version, "kind": spec["names"]["kind"], "metadata": {"name": "a"}})  # may be invalid
            api.call("GET", path)
        out[f"crd.pss_mb.defs{len(definitions)}.used"] = round(memory() - before, 1)
    finally:
        cluster.down()


def measure(bench: ModuleType, directory: str, small: bool, out: dict[str, float]) -> None:
    if folder := os.environ.get("CRDS"):
        measure_memory(bench, directory, pathlib.Path(folder), out)
    measure_rates(bench, small, out)
