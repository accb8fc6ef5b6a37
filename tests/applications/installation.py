"""An application in a confined namespace of its own, and the commands of a person who has the role `edit` there."""

import itertools
import json
import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

import yaml  # type: ignore

from .application import Application
from .cluster import Cluster
from .commands import BIN, attempt, run, within
from .settings import Files, read_files

Object = dict[str, Any]
NUMBERS = itertools.count(1)
STUCK_REASONS = {"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "CreateContainerConfigError", "CreateContainerError"}


@dataclass
class Release:
    what: str
    # All that the command has written. It is empty if the tool has refused, or has found no difference.
    revisions: list[int]


def name_of(workload: Object) -> str:
    return f"{workload['kind'].lower()}/{workload['metadata']['name']}"


def is_rolled_out(workload: Object) -> bool:
    status, wanted = workload.get("status", {}), workload["spec"]["replicas"]
    counts = [status.get(count, 0) for count in ("replicas", "updatedReplicas", "readyReplicas")]
    return status.get("observedGeneration") == workload["metadata"]["generation"] and counts == [wanted] * 3


def containers_of(pod: Object) -> list[Object]:
    return [*pod["status"].get("initContainerStatuses", []), *pod["status"].get("containerStatuses", [])]


def is_stuck(pod: Object) -> bool:
    """One crash isn't enough, because a program may only have started before its database."""
    return any(not container["ready"] and (container["restartCount"] >= 2 or container["state"].get("waiting", {}).get("reason") in STUCK_REASONS)
               for container in containers_of(pod))


def readers_of_changed_settings(before: str, after: str) -> list[str]:
    """Returns the unchanged workloads that name a changed ConfigMap or Secret."""
    old, new = list(yaml.safe_load_all(before)), list(yaml.safe_load_all(after))
    changed = [item["metadata"]["name"] for item in new if item not in old and item["kind"] in ("ConfigMap", "Secret")]
    workloads = [item for item in new if item in old and item["kind"] in ("Deployment", "StatefulSet")]
    return [name_of(item) for item in workloads if any(f'"{name}"' in json.dumps(item["spec"]) for name in changed)]


class Installation:
    def __init__(self, cluster: Cluster, application: Application):
        self.cluster, self.application = cluster, application
        self.namespace = f"{application.name}-{next(NUMBERS)}"
        self.user = f"ann-{self.namespace}"
        self.folder = cluster.folder / self.namespace
        self.files = read_files(application.deployment_files)
        self.last_revision = 0
        self.last_output = ""
        kubeconfig = cluster.folder / f"{self.namespace}.kubeconfig"
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(cluster.folder / "home"), "KUBECONFIG": str(kubeconfig), "KUBUS_COMMIT": "none"}
        shutil.copytree(application.deployment_files, self.folder)
        cluster.kubus("user", "create", self.user, "--role", "edit", "-n", self.namespace, "--create-namespace", "--kubeconfig", kubeconfig)
        if application.tool == "compose":
            self.add_certificate(f"{application.name}{application.host_suffix}.test")

    def add_certificate(self, host: str) -> None:
        """Without a certificate, the Ingress would always have a Problem, because the cluster reaches no authority."""
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "365", "-subj", f"/CN={host}", "-addext", f"subjectAltName=DNS:{host}",
            "-keyout", "tls.key", "-out", "tls.crt", cwd=self.folder)
        self.change("the certificate", "kubectl", "create", "secret", "tls", f"tls-{host}", "--cert", "tls.crt", "--key", "tls.key")

    def remove(self) -> None:
        self.cluster.kubus("delete", "namespace", self.namespace)
        # The next installation needs the host of its Ingress.
        within(120, lambda: not self.cluster.objects("ingresses,pods", self.namespace))

    def as_user(self, *command: str | Path) -> subprocess.CompletedProcess[str]:
        return attempt(*command, "-n", self.namespace, env=self.environment, cwd=self.folder)

    def change(self, what: str, *command: str | Path) -> Release:
        """Runs the command. It can fail after it has changed something, so only the history shows what it did."""
        result = self.as_user(*command)
        self.last_output = result.stdout + result.stderr
        lines = self.cluster.kubus("events", "-n", self.namespace, "--actor", self.user, "--since", str(self.last_revision), "--routine", "-o", "json")
        revisions = sorted({json.loads(line)["revision"] for line in lines.splitlines()})
        self.last_revision = max(revisions, default=self.last_revision)
        return Release(what, revisions)

    def restart(self, workload: str) -> Release:
        if self.application.tool == "compose":
            return self.change(f"restart of {workload}", BIN / "kubus", "compose", "restart", workload.partition("/")[2], "-p", self.application.name)
        return self.change(f"restart of {workload}", "kubectl", "rollout", "restart", workload)

    def deploy(self, what: str, files: Files, seconds: int = 45) -> list[Release]:
        """Returns the release, and then the restarts by which a user of kubectl lets a new ConfigMap or Secret take effect."""
        before, self.files = self.files, files
        for name, text in files.items():
            (self.folder / name).write_text(text)
        if self.application.tool == "compose":
            return [self.change(what, BIN / "kubus", "compose", "up", "-p", self.application.name, "--wait=false", "--timeout", f"{seconds}s")]
        if self.application.tool == "helm":
            return [self.change(what, "helm", "upgrade", "--install", self.application.name, ".", "--timeout", f"{seconds}s")]
        release = self.change(what, "kubectl", "apply", "-f", "manifests.yaml")
        return [release, *map(self.restart, readers_of_changed_settings(before["manifests.yaml"], files["manifests.yaml"]))]

    def workloads(self) -> list[Object]:
        return self.cluster.objects("deployments,statefulsets", self.namespace)

    def pods(self) -> list[Object]:
        return [pod for pod in self.cluster.objects("pods", self.namespace) if "deletionTimestamp" not in pod["metadata"]]

    def unfinished_rollouts(self) -> list[str]:
        return [name_of(workload) for workload in self.workloads() if not is_rolled_out(workload)]

    def progress(self) -> Literal["done", "stuck", "busy"]:
        if not self.unfinished_rollouts():
            return "done"
        return "stuck" if any(map(is_stuck, self.pods())) else "busy"

    def has_problems(self) -> bool:
        return bool(self.cluster.objects("problems", self.namespace))

    def replace_waiting_pods(self) -> None:
        """Deletes the Pods that wait for their next restart, and those that block their StatefulSet, which never replaces an unready Pod."""
        current = {workload["status"].get("updateRevision") for workload in self.workloads()} | {None}
        for pod in self.pods():
            outdated = pod["metadata"]["labels"].get("controller-revision-hash") not in current
            if is_stuck(pod) or (outdated and not all(container["ready"] for container in containers_of(pod) or [{"ready": False}])):
                self.change("a Pod's deletion", "kubectl", "delete", "pod", pod["metadata"]["name"], "--wait=false")

    def why(self, *arguments: str) -> str:
        """Returns the answer that the user gets, or the error in its place."""
        result = self.as_user(BIN / "kubus", "why", *arguments)
        return result.stdout or result.stderr

    def releases(self) -> list[Object]:
        return list(json.loads(run(BIN / "kubus", "releases", "-n", self.namespace, "-o", "json", env=self.environment))["items"])

    def describe(self) -> str:
        """Returns what helps to find out why the application doesn't work."""
        logs = [self.as_user("kubectl", "logs", pod["metadata"]["name"], "--all-containers", "--ignore-errors", "--tail=25").stdout for pod in self.pods()]
        return "\n".join([self.last_output, self.as_user("kubectl", "get", "pods").stdout, *logs])
