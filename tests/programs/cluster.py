"""The cluster as its administrator sees it from the switch, and the servers beside it."""
import json
import os
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from lab import PROGRAMS, Failure, wait_for

Json = dict[str, Any]
API_ADDRESS, INGRESS_ADDRESS = "10.77.0.200", "10.77.0.210"
PATIENCE = 300  # seconds; two cores run three machines and all programs


class Cluster:
    def __init__(self, work: Path, logs: Path):
        self.work, self.logs = work, logs
        self.kubeconfig = work / "kubeconfig"
        self.variables = {"PATH": f"{PROGRAMS}:{os.environ['PATH']}", "HOME": str(work), "KUBECONFIG": str(self.kubeconfig)}

    def run(self, *words: object, stdin: str = "", variables: Mapping[str, str] | None = None) -> str:
        """Returns the standard output, or raises Failure. commands.log gets each command."""
        command = [str(word) for word in words]
        title = " ".join(command)
        try:
            result = subprocess.run(command, input=stdin, text=True, errors="replace", capture_output=True, timeout=3 * PATIENCE,
                                    env={**self.variables, **(variables or {})})
        except subprocess.TimeoutExpired as error:
            raise Failure(f"{title} doesn't end") from error
        with (self.logs / "commands.log").open("a") as log:
            log.write(f"{time.strftime('%T')} $ {title}\n{result.stderr[-2000:]}{result.stdout[-500:]}\n")
        if result.returncode:
            raise Failure(f"{title} ended with {result.returncode}: {result.stdout[-500:]}{result.stderr[-1500:]}".strip())
        return result.stdout

    def kubectl(self, line: str, *more: object, stdin: str = "") -> str:
        return self.run("kubectl", *line.split(), *more, stdin=stdin)

    def get(self, what: str) -> Json:
        return json.loads(self.kubectl(f"get {what} -o json"))

    def apply(self, manifests: str, namespace: str) -> None:
        """Creates the namespace too. It retries, because a program's webhook is ready a little after its Pod."""
        self.kubectl("apply -f -", stdin=f"---\n{{apiVersion: v1, kind: Namespace, metadata: {{name: {namespace}}}}}")
        wait_for("the manifests are refused", lambda: self.kubectl(f"apply -n {namespace} -f -", stdin=manifests), PATIENCE)

    def helm(self, name: str, chart: Path, values: Json, *options: object) -> None:
        """Installs a chart in the namespace of that name."""
        self.run("helm", "upgrade", "--install", name, chart, "-n", name, "--create-namespace", "--wait", "--timeout", f"{2 * PATIENCE}s",
                 "-f", "-", *options, stdin=json.dumps(values))

    def wait_for_workloads(self, namespace: str) -> None:
        for workload in self.kubectl(f"get deployments,statefulsets,daemonsets -n {namespace} -o name").split():
            self.kubectl(f"rollout status {workload} -n {namespace} --timeout {PATIENCE}s")

    def visit(self, host: str) -> str:
        """Returns the page that the Ingress serves for the host."""
        return self.run("curl", "-fsS", "--max-time", 5, "--resolve", f"{host}:80:{INGRESS_ADDRESS}", f"http://{host}/").strip()

    def serve(self, name: str, *words: object, variables: Mapping[str, str] | None = None) -> None:
        """Starts a server on the switch, unless one of that name was started. It ends with the test."""
        if not (started := self.work / f"{name}.started").exists():
            started.touch()
            with (self.logs / f"{name}.log").open("w") as log:
                subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={**self.variables, **(variables or {})})


def site(name: str, text: str, host: str = "", tls: str = "") -> str:
    """Returns the manifests of a Deployment that serves the text, with a Service. With a host it has an Ingress, and `tls` is a Secret for that."""
    labels = {"app": name}
    container = {"name": "web", "image": "busybox:1", "env": [{"name": "TEXT", "value": text}], "readinessProbe": {"httpGet": {"port": 8080}},
                 "command": ["sh", "-c", "echo $TEXT | tee /tmp/index.html; trap exit TERM; httpd -f -p 8080 -h /tmp & wait"]}
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}}
    ingress = {"rules": [{"host": host, "http": {"paths": [path]}}], "tls": [{"hosts": [host], "secretName": tls}] if tls else []}
    specs = [("apps/v1", "Deployment", {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}),
             ("v1", "Service", {"selector": labels, "ports": [{"port": 80, "targetPort": 8080}]}),
             *[("networking.k8s.io/v1", "Ingress", ingress)] * bool(host)]
    return "".join(f"---\n{json.dumps({'apiVersion': version, 'kind': kind, 'metadata': {'name': name}, 'spec': spec})}\n" for version, kind, spec in specs)
