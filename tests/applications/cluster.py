"""The cluster, as its administrator uses it."""

import contextlib
import json
import os
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .commands import BIN, Failure, attempt, run, say, within
from .images import Image, write_archive


class Cluster:
    def __init__(self, folder: Path):
        self.folder = folder
        self.environment = {**os.environ, "KUBUS_STATE": str(folder / "state"), "KUBUS_SERVICE": "off"}
        self.environment.pop("KUBECONFIG", None)

    def kubus(self, *arguments: str | Path) -> str:
        return run(BIN / "kubus", *arguments, env=self.environment)

    def objects(self, kind: str, namespace: str) -> list[dict[str, Any]]:
        return list(json.loads(self.kubus("get", kind, "-n", namespace, "-o", "json"))["items"])

    def start(self, images: list[Image]) -> None:
        # Only claims in a pool have a size that a program can fill.
        self.kubus("up", "--ingress", "on", "--pool", "12Gi", "--keep-volume-hours", "0")
        if not within(60, lambda: " Ready" in self.kubus("get", "nodes")):
            raise Failure("the node isn't ready")
        started = time.monotonic()
        archive = self.folder / "image.tar"
        for image in {image.reference: image for image in images}.values():
            write_archive(image, archive)
            self.kubus("image", "import", archive, "--timeout", "10m")
            archive.unlink()
        say(f"imported the images in {time.monotonic() - started:.0f} s")

    def record(self, file: Path, namespace: str, since: str) -> None:
        self.kubus("export", file, "--from", since, "-n", namespace, "--with-logs")


@contextlib.contextmanager
def running_cluster(images: list[Image]) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        cluster = Cluster(Path(folder))
        try:
            cluster.start(images)
            yield cluster
        finally:
            attempt(BIN / "kubus", "down", "--force", env=cluster.environment)
