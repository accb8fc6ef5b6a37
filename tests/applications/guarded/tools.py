"""Deploys an application with any of the five tools."""

import contextlib
import hashlib
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import yaml  # type: ignore

from ..application import Application
from ..cluster import Cluster
from ..commands import BIN, ROOT, Failure, run, within
from ..installation import Installation, Release, readers_of_changed_settings
from ..settings import Files

GITOPS = ("flux", "argocd")
GITOPS_TOOLS = ROOT / "tests/e2e/gitops_tools"


def as_administrator(cluster: Cluster) -> dict[str, str]:
    return {**os.environ, "KUBECONFIG": str(cluster.folder / "state/kubeconfig")}


@contextlib.contextmanager
def running_gitops(cluster: Cluster) -> Iterator[None]:
    with subprocess.Popen([GITOPS_TOOLS, cluster.folder / "gitops", "serve"], env=as_administrator(cluster), stdout=subprocess.PIPE) as servers:
        try:
            if not servers.stdout or not servers.stdout.readline():
                raise Failure("Flux and Argo CD don't start")
            yield
        finally:
            servers.terminate()


def with_checksums(manifests: str) -> str:
    """Lets a commit that changes a ConfigMap or Secret replace the Pods that read it, because nobody restarts them by hand."""
    objects = [item for item in yaml.safe_load_all(manifests) if item]
    settings = [item for item in objects if item["kind"] in ("ConfigMap", "Secret")]
    for workload in (item for item in objects if item["kind"] in ("Deployment", "StatefulSet")):
        template = workload["spec"]["template"]
        read = [item for item in settings if f'"{item["metadata"]["name"]}"' in json.dumps(template["spec"])]
        template["metadata"].setdefault("annotations", {})["checksum/read"] = hashlib.sha256(json.dumps(read).encode()).hexdigest()
    return str(yaml.safe_dump_all(objects))


class ToolInstallation(Installation):
    """For kubectl, Flux and Argo CD, a chart is rendered first."""

    def __init__(self, cluster: Cluster, application: Application, tool: str):
        super().__init__(cluster, application)
        self.tool = tool
        host = f"{application.name}{application.host_suffix}.test"
        self.files = {name: text.replace(f"{application.name}.test", host) for name, text in self.files.items()}
        self.manifests = cluster.folder / f"{self.namespace}.yaml"

    def gitops(self, command: str, argument: str | Path = "") -> str:
        folder = self.cluster.folder / "gitops"
        return run(GITOPS_TOOLS, folder, command, self.namespace, argument or self.tool, env=as_administrator(self.cluster)).strip()

    def guard(self, *arguments: str) -> str:
        return run(BIN / "kubus", "guard", *arguments, "-n", self.namespace, env=self.environment)

    def deploy(self, what: str, files: Files, seconds: int = 45) -> list[Release]:
        if self.tool == self.application.tool:
            return super().deploy(what, files, seconds)
        self.files = files
        for name, text in files.items():
            (self.folder / name).write_text(text)
        manifests = files.get("manifests.yaml")
        if not manifests:
            rendered = self.as_user("helm", "template", self.application.name, ".")
            self.last_output = rendered.stderr
            if rendered.returncode != 0:
                return [Release(what, [])]
            manifests = rendered.stdout
        return self.commit(what, manifests) if self.tool in GITOPS else self.apply(what, manifests)

    def apply(self, what: str, manifests: str) -> list[Release]:
        before = self.manifests.read_text() if self.manifests.exists() else manifests
        self.manifests.write_text(manifests)
        return [self.change(what, "kubectl", "apply", "-f", self.manifests), *map(self.restart, readers_of_changed_settings(before, manifests))]

    def commit(self, what: str, manifests: str) -> list[Release]:
        """Waits until the tool has tried the commit. The release's revisions are those that the workloads then have."""
        is_first = not self.manifests.exists()
        self.manifests.write_text(with_checksums(manifests))
        commit = self.gitops("commit", self.manifests)
        if is_first:
            self.gitops("follow")
        if not within(120, lambda: commit in self.gitops("tried") and self.workloads()):
            raise Failure(f"{self.tool} doesn't try the commit {commit}: {self.gitops('status')}")
        self.last_output = " ".join(dict.fromkeys(re.findall(r'"message": "(.*)"', self.gitops("status"))))
        return [Release(what, [int(workload["metadata"]["resourceVersion"]) for workload in self.workloads()])]

    def remove(self) -> None:
        if self.tool in GITOPS:
            self.gitops("unfollow")
        super().remove()
