"""KEDA scales a Deployment by a number that a server on the switch reports."""
import json
import sys

from lab import SWITCH, wait_for

from ..cluster import PATIENCE, Cluster, site
from ..images import image
from ..program import Program, provide, version_of

PORT = 8120
SCALED_OBJECT = f"""
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {{name: worker}}
spec:
  scaleTargetRef: {{name: worker}}
  pollingInterval: 10
  cooldownPeriod: 5
  triggers:
  - type: metrics-api
    metadata: {{url: "http://{SWITCH}:{PORT}/queue.json", valueLocation: length, targetValue: "10"}}
"""


class Keda(Program):
    title = "KEDA"
    job = "scales from zero and back"

    def prepare(self) -> None:
        self.folder = provide("keda")
        self.version = version_of(self.folder)
        for repository, path, program in (("keda", "/keda", "operator"), ("keda-metrics-apiserver", "/keda-adapter", "adapter"),
                                          ("keda-admission-webhooks", "/keda-admission-webhooks", "webhooks")):
            image(f"kedacore/{repository}", {path: self.folder / "bin" / program}, [path], user=65532)

    def install(self, c: Cluster) -> None:
        (c.work / "keda").mkdir(exist_ok=True)
        self.set_queue_length(c, 0)
        c.serve("keda-queue", sys.executable, "-m", "http.server", PORT, "--bind", SWITCH, "--directory", c.work / "keda")
        c.kubectl("apply --server-side -k", (self.folder / "source/config/default").resolve())
        c.wait_for_workloads("keda")
        c.apply(site("worker", "working") + SCALED_OBJECT, "scaled")

    def check(self, c: Cluster, turn: int) -> None:
        # The operator only switches between 0 and 1. More replicas need the autoscaler, which reads the adapter's external metrics.
        for replicas in (0, 3, 0):
            self.scale(c, replicas)

    def scale(self, c: Cluster, replicas: int) -> None:
        def is_scaled() -> bool:
            deployment = c.get("deployment worker -n scaled")
            return deployment["spec"]["replicas"] == deployment["status"].get("readyReplicas", 0) == len(c.get("pods -n scaled")["items"]) == replicas

        self.set_queue_length(c, 10 * replicas)
        wait_for(f"the Deployment doesn't have {replicas} Pods", is_scaled, PATIENCE)

    def set_queue_length(self, c: Cluster, length: int) -> None:
        (draft := c.work / "keda/draft").write_text(json.dumps({"length": length}))
        draft.rename(c.work / "keda/queue.json")
