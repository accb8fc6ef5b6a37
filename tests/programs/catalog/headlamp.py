"""Headlamp in the cluster, behind the Ingress. headlamp.mjs uses it in Chromium."""
from pathlib import Path

from lab import wait_for

from tests.applications.commands import ROOT, run

from ..cluster import INGRESS_ADDRESS, PATIENCE, Cluster, site
from ..images import debian_root, image
from ..program import Program, from_tester, provide, tool, version_of

HOST = "headlamp.test"
ADMINISTRATOR = """
{apiVersion: v1, kind: ServiceAccount, metadata: {name: administrator}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: headlamp-administrator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: administrator, namespace: headlamp}]
"""


class Headlamp(Program):
    title = "Headlamp"
    job = "lists nodes, Deployments and Pods, follows changes, shows logs, attaches and opens a shell, in Chromium"
    settings = "The image lacks the bundled plugins."

    def prepare(self) -> None:
        folder = from_tester("headlamp")
        self.version = version_of(folder)
        self.chart = provide("headlamp") / "source/charts/headlamp"
        files = {f"/headlamp/{file.relative_to(folder)}": file for file in sorted((folder / "frontend").rglob("*")) if file.is_file()}
        image("headlamp-k8s/headlamp", {"/headlamp/headlamp-server": folder / "bin/headlamp-server", **files},
              ["/headlamp/headlamp-server", "-html-static-dir", "/headlamp/frontend", "-plugins-dir", "/headlamp/plugins"], user=100)
        # Headlamp tries bash first. If that fails quickly, a race in its page can make it send each key twice.
        image("library/bash", {}, root=debian_root("bash"))
        tool("node")
        if not (ROOT / "tests/e2e/ui/node_modules/playwright-core").exists():
            run("npm", "ci", "--prefix", ROOT / "tests/e2e/ui", "--ignore-scripts", "--prefer-offline")

    def install(self, c: Cluster) -> None:
        c.helm("headlamp", self.chart, {"ingress": {"enabled": True, "hosts": [{"host": HOST, "paths": [{"path": "/", "type": "Prefix"}]}]}})
        c.apply(ADMINISTRATOR, "headlamp")

    def check(self, c: Cluster, turn: int) -> None:
        c.apply(site("site", f"text-of-turn-{turn}").replace("busybox:1", "bash:5"), "headlamp-site")
        c.wait_for_workloads("headlamp-site")
        wait_for("the earlier Pod doesn't end", lambda: len(c.get("pods -n headlamp-site")["items"]) == 1, PATIENCE)
        wait_for("the Ingress doesn't serve Headlamp", lambda: c.visit(HOST), PATIENCE)
        pod = c.get("pods -n headlamp-site")["items"][0]["metadata"]["name"]
        token = c.kubectl("create token administrator -n headlamp").strip()
        c.run("node", Path(__file__).with_suffix(".mjs"), HOST, INGRESS_ADDRESS, pod, f"text-of-turn-{turn}", c.logs / f"headlamp-{turn}.png", stdin=token)
