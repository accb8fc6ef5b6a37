"""The part of tests/bench/run about backups with volumes: the time for an unchanged claim over that of its first backup."""
import json
import os
import pathlib
import statistics
import time
from types import ModuleType

import busy

FILES = 1024


def measure(bench: ModuleType, directory: str, small: bool, out: busy.Figures) -> None:
    """The claim has a GiB of random bytes in 1,024 files; the destination is a folder on the same disk."""
    cluster = bench.Cluster(f"{directory}/backups", node=True)

    def kubus(*args: str, text: str | None = None) -> str:
        return str(bench.output(bench.BIN / "kubus", *args, "--state", cluster.state, input=text))

    def backup() -> float:
        began = time.monotonic()
        if f"{FILES} files" not in kubus("backup", "--volumes", "--to", f"{directory}/destination"):
            raise SystemExit("backups: the claim's files weren't saved")
        return time.monotonic() - began

    try:
        metadata = {"name": "data", "annotations": {"volume.kubernetes.io/selected-node": "bench"}}
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}}
        kubus("apply", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec}))
        deadline = time.monotonic() + 60
        while not (volumes := list(pathlib.Path(cluster.state, "kubelet/volumes").glob("pvc-*"))):
            if time.monotonic() > deadline:
                raise SystemExit("backups: the claim got no directory")
            time.sleep(0.1)
        for i in range(FILES):
            (volumes[0] / str(i)).write_bytes(os.urandom((1 << 20) // (10 if small else 1)))
        os.sync()
        first = backup()
        second = statistics.median(backup() for _ in range(3))
        out["backup.first_run_s"], out["backup.second_run_s"] = round(first, 2), round(second, 2)
        out["backup.second_run_ratio"] = round(second / first, 3)
    finally:
        cluster.down()
