"""The part of tests/bench/run about the dashboard: builds a large cluster with a long history, and lets tests/e2e/ui/bench.js use it."""
import json
import pathlib
import subprocess
import time
from types import ModuleType
from typing import Any

import busy

NODES, DEPLOYMENTS, REPLICAS, REVISIONS = 2000, 1000, 20, 1_000_000
TEAMS = ("shop", "payments", "search", "media", "accounts", "delivery", "billing", "support", "analytics", "platform")
REGIONS = ("eu", "us", "asia", "staging")
SERVICES = ("web", "api", "worker", "cache", "gateway")
INCIDENTS = 20  # in the history; every fifth stays open
RATE = 1000


def place_of(i: int) -> tuple[str, str]:
    """Returns the namespace and the name of a Deployment."""
    number, space = divmod(i, len(TEAMS) * len(REGIONS))
    return f"{TEAMS[space % len(TEAMS)]}-{REGIONS[space // len(TEAMS)]}", f"{SERVICES[number % len(SERVICES)]}-{number // len(SERVICES) + 1}"


def deployment(i: int, version: int, crashes: bool = False) -> dict[str, Any]:
    namespace, name = place_of(i)
    metadata = {"labels": {"app": name}, "annotations": {"kubus.io/fake-exit": "1 after 0s"} if crashes else {}}
    template = {"metadata": metadata, "spec": {"containers": [{"name": "main", "image": f"{name}:{version}"}]}}
    spec = {"replicas": REPLICAS, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"namespace": namespace, "name": name}, "spec": spec}


class Company:
    """People's changes are made as the administrator, and all others as the controllers."""

    def __init__(self, bench: ModuleType, state: str) -> None:
        self.bench, self.state = bench, state

    def kubus(self, *args: str, **options: str) -> str:
        return str(self.bench.output(self.bench.BIN / "kubus", *args, "--state", self.state, **options))

    def apply(self, objects: list[dict[str, Any]]) -> None:
        self.kubus("apply", "-f", "-", input="\n---\n".join(map(json.dumps, objects)))

    def load(self, *args: object, actor: str = "controllers") -> list[str]:
        return [str(a) for a in (self.bench.BIN / "store-load", f"{self.state}/credentials/{actor}.json", *args)]

    def revision_of(self, i: int) -> int:
        namespace, name = place_of(i)
        return int(json.loads(self.kubus("get", "deployment", name, "-n", namespace, "-o", "json"))["metadata"]["resourceVersion"])

    def wait_for_pods(self, count: int) -> None:
        for _ in range(300):
            items = json.loads(self.kubus("get", "deployments", "-A", "-o", "json"))["items"]
            if sum(d.get("status", {}).get("readyReplicas", 0) for d in items) >= count:
                return
            time.sleep(3)
        raise SystemExit("ui: not all Pods are ready")

    def grow(self, share: int) -> None:
        """Creates the workloads, and a history of rollouts and incidents between changes of ConfigMaps."""
        count = DEPLOYMENTS // share
        namespaces = sorted({place_of(i)[0] for i in range(count)})
        self.apply([{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}} for name in namespaces])
        self.apply([deployment(i, 1) for i in range(count)])
        self.wait_for_pods(count * REPLICAS)
        self.bench.output(*self.load("fill", 10_000, actor="admin"))  # a component may not create so many
        for incident in range(INCIDENTS):
            broken = incident * 37 % count
            self.apply([deployment(broken, 2, crashes=True), deployment((broken + 1) % count, 2)])
            missing = REVISIONS // share - self.revision_of(broken)
            self.bench.output(*self.load("churn", max(missing // (INCIDENTS - incident), 1)))
            if incident % 5 != 4:
                self.apply([deployment(broken, 3)])
        self.kubus("user", "create", "ann", "--role", "cluster-admin", "--kubeconfig", f"{self.state}/ann.yaml")


def measure(bench: ModuleType, state: str, share: int, minutes: float, out: busy.Figures) -> None:
    tests = bench.ROOT / "tests/e2e/ui"
    bench.output("npm", "ci", "--ignore-scripts", "--prefer-offline", cwd=tests)
    with busy.new_cluster(bench, state, NODES // share):
        company = Company(bench, state)
        if not pathlib.Path(f"{state}/ann.yaml").exists():
            company.grow(share)
        company.wait_for_pods((DEPLOYMENTS // share - INCIDENTS) * REPLICAS)
        # The script starts the load itself, after the measurements that need none.
        argv = ["node", tests / "bench.js", f"{state}/ann.yaml", f"{state}/kubeconfig", *company.load("touch", RATE, round(60 * minutes))]
        out.update(json.loads(subprocess.run(argv, stdout=subprocess.PIPE, check=True).stdout))
