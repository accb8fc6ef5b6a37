"""The cluster, as its administrator uses it."""

import contextlib
import http.client
import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .commands import BIN, Failure, attempt, run, say, within
from .images import Image, write_archive

# The run has a network of its own, so the port is free.
PROXY_PORT = 8001
GROUPS = {"pods": "/api/v1", "deployments": "/apis/apps/v1", "statefulsets": "/apis/apps/v1", "ingresses": "/apis/networking.k8s.io/v1",
          "problems": "/apis/kubus.io/v1", "guards": "/apis/kubus.io/v1", "services": "/api/v1", "configmaps": "/api/v1", "secrets": "/api/v1"}


class Cluster:
    def __init__(self, folder: Path):
        self.folder = folder
        self.environment = {**os.environ, "KUBUS_STATE": str(folder / "state"), "KUBUS_SERVICE": "off"}
        self.environment.pop("KUBECONFIG", None)
        self.proxy: subprocess.Popen[bytes] | None = None

    def kubus(self, *arguments: str | Path) -> str:
        return run(BIN / "kubus", *arguments, env=self.environment)

    def objects(self, resources: str, namespace: str) -> list[dict[str, Any]]:
        """Takes a list with commas. The lanes poll all the time, and a process for each read would take a third of a processor."""
        found = []
        for resource in resources.split(","):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", PROXY_PORT)) as connection:
                connection.request("GET", f"{GROUPS[resource]}/namespaces/{namespace}/{resource}")
                listed = json.load(connection.getresponse())
            if "items" not in listed:
                raise Failure(f"can't list {resource}: {listed}")
            found += [{**item, "kind": listed["kind"].removesuffix("List")} for item in listed["items"]]
        return found

    def start_proxy(self) -> None:
        kubeconfig = self.folder / "state/kubeconfig"
        # It ends with the run's process namespace at the latest.
        self.proxy = subprocess.Popen(["kubectl", "proxy", "--kubeconfig", kubeconfig, f"--port={PROXY_PORT}"], stdout=subprocess.PIPE)
        assert self.proxy.stdout
        if not self.proxy.stdout.readline():
            raise Failure("kubectl proxy doesn't start")

    def start(self, images: list[Image], *options: str) -> None:
        # Only claims in a pool have a size that a program can fill.
        self.kubus("up", "--ingress", "on", "--pool", "12Gi", "--keep-volume-hours", "0", *options)
        if not within(60, lambda: " Ready" in self.kubus("get", "nodes")):
            raise Failure("the node isn't ready")
        self.start_proxy()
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
def running_cluster(images: list[Image], *options: str) -> Iterator[Cluster]:
    """Passes the options to `kubus up`."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        cluster = Cluster(Path(folder))
        try:
            cluster.start(images, *options)
            yield cluster
        finally:
            if cluster.proxy:
                cluster.proxy.kill()
                cluster.proxy.wait()
            attempt(BIN / "kubus", "down", "--force", env=cluster.environment)
