"""OpenTofu manages the objects of opentofu.tf. A field that only Kubus adds or changes would appear in each plan."""
import re
import shutil
from pathlib import Path

from lab import Failure, wait_for

from tests.applications.commands import run

from ..cluster import PATIENCE, Cluster, site
from ..program import Program, tool


class OpenTofu(Program):
    title = "OpenTofu"
    job = "its Kubernetes and Helm providers apply a change, and the plans before and after it are empty"

    def prepare(self) -> None:
        self.tools = tool("opentofu")
        self.version = re.findall(r"OpenTofu v(\S+)", run(self.tools / "tofu", "version"))[0]

    def tofu(self, c: Cluster, verb: str, *options: str) -> str:
        return c.run("env", "-C", c.work / "opentofu", self.tools / "tofu", verb, "-no-color", "-input=false", *options,
                     variables={"KUBE_CONFIG_PATH": str(c.kubeconfig), "CHECKPOINT_DISABLE": "1"})

    def install(self, c: Cluster) -> None:
        folder = c.work / "opentofu"
        (folder / "blog/templates").mkdir(parents=True, exist_ok=True)
        (folder / "blog/Chart.yaml").write_text("apiVersion: v2\nname: blog\nversion: 1.0.0\n")
        (folder / "blog/templates/site.yaml").write_text(site("blog", "blog {{ .Values.turn }}", "blog.opentofu.test"))
        shutil.copy(Path(__file__).with_suffix(".tf"), folder)
        self.tofu(c, "init", f"-plugin-dir={self.tools / 'opentofu-providers'}")
        # As on Kubernetes, the provider can't plan a custom object before its definition exists.
        self.apply(c, 0, "-target=kubernetes_manifest.definition")
        self.apply(c, 0)

    def apply(self, c: Cluster, turn: int, *options: str) -> None:
        (c.work / "opentofu/terraform.tfvars").write_text(f"turn = {turn}\n")
        self.tofu(c, "apply", "-auto-approve", *options)

    def expect_empty_plan(self, c: Cluster) -> None:
        plan = self.tofu(c, "plan", "-concise")
        if "No changes." not in plan:
            raise Failure(f"the plan isn't empty: {plan}")

    def check(self, c: Cluster, turn: int) -> None:
        self.expect_empty_plan(c)
        self.apply(c, turn)
        wait_for("the shop isn't changed", lambda: c.visit("shop.opentofu.test") == f"shop {turn}", PATIENCE)
        wait_for("the release isn't changed", lambda: c.visit("blog.opentofu.test") == f"blog {turn}", PATIENCE)
        wait_for("the worker isn't changed", lambda: c.kubectl("exec -n opentofu deployment/worker -- sh -c", "echo $TURN") == f"{turn}\n", PATIENCE)
        if (offer := c.get("offer spring -n opentofu")["spec"]) != {"turn": turn, "discount": "10%", "currency": "EUR"}:
            raise Failure(f"the custom object is {offer}")
        self.expect_empty_plan(c)
