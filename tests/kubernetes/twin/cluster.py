"""One of the two clusters: a copy of its objects that watches keep current, and a barrier for its controllers."""
import collections
import dataclasses
import datetime
import threading
import time
from collections.abc import Callable

from tests.kubernetes.twin.api import RESOURCES, Api, Broken, Json, path_of

NODES = ("n0", "n1", "n2", "tainted")
CANARY = "canary"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"


@dataclasses.dataclass
class Namespace:
    objects: dict[tuple[str, str], Json] = dataclasses.field(default_factory=dict)  # by resource and name
    # What each cluster chooses by itself, and the text that stands for it in comparisons.
    generated_names: dict[str, str] = dataclasses.field(default_factory=dict)
    hashes: dict[str, str] = dataclasses.field(default_factory=dict)
    events: int = 0
    changed_at: float = 0

    def all(self, resource: str) -> list[Json]:
        return [item for (of, _), item in self.objects.copy().items() if of == resource]

    def record(self, resource: str, event: Json) -> None:
        meta = event["object"]["metadata"]
        self.events += 1
        self.changed_at = time.monotonic()
        if resource == "endpointslices" or "generateName" in meta and len(meta["name"]) == len(meta["generateName"]) + 5:
            self.generated_names[meta["name"]] = meta["name"][:-5] + "*"
        if resource == "controllerrevisions" or resource == "replicasets" and "pod-template-hash" in meta.get("labels", {}):
            self.hashes.setdefault(meta["name"].rsplit("-", 1)[-1], f"hash{len(self.hashes) + 1}")
        if event["type"] == "DELETED":
            self.objects.pop((resource, meta["name"]), None)
        else:
            self.objects[resource, meta["name"]] = event["object"]


def canaries(number: int) -> dict[str, Json]:
    """Returns objects without Pods. Their controllers must respond to each new number."""
    labels = {"app": CANARY}
    pod: Json = {"containers": [{"name": "c", "image": "none"}], "nodeSelector": labels}
    workload: Json = {"minReadySeconds": number, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    return {
        "deployments": workload | {"replicas": 0},
        "statefulsets": workload | {"replicas": 0},
        "daemonsets": workload,
        "jobs": {"parallelism": 0, "suspend": number % 2 == 1, "template": {"spec": pod | {"restartPolicy": "Never"}}},
        "poddisruptionbudgets": {"minAvailable": number, "selector": {"matchLabels": labels}},
    }


def responded(item: Json, spec: Json) -> bool:
    status = item.get("status", {})
    if "suspend" in spec:
        return any(c["type"] == "Suspended" and c["status"] == str(spec["suspend"]) for c in status.get("conditions", []))
    number = "minAvailable" if "minAvailable" in spec else "minReadySeconds"
    return item["spec"].get(number) == spec[number] and status.get("observedGeneration") == item["metadata"]["generation"]


class Cluster:
    def __init__(self, name: str, api: Api) -> None:
        self.name, self.api = name, api
        self.namespaces: dict[str, Namespace] = collections.defaultdict(Namespace)
        self.changed = threading.Condition()
        self.failure: Exception | None = None
        self.barriers = 0
        for node in NODES:
            self.create_node(node)
        self.create_namespace(CANARY)
        self.in_background(self.renew_leases)
        for resource in RESOURCES:
            self.in_background(self.follow, resource)

    def create_namespace(self, name: str) -> None:
        self.api.must("POST", "/api/v1/namespaces", {"metadata": {"name": name}})

    def create_node(self, name: str) -> None:
        taints = [{"key": "dedicated", "effect": "NoSchedule"}] if name == "tainted" else []
        self.api.must("POST", "/api/v1/nodes", {"metadata": {"name": name}, "spec": {"taints": taints}})
        status = {"conditions": [{"type": "Ready", "status": "True"}], "capacity": {"cpu": "1000", "memory": "1Ti", "pods": "100k"}}
        self.api.must("PATCH", f"/api/v1/nodes/{name}/status", {"status": status}, "merge")
        self.api.must("POST", LEASES, {"metadata": {"name": name}, "spec": {"holderIdentity": name, "leaseDurationSeconds": 40}})

    def in_background(self, work: Callable[..., None], *arguments: str) -> None:
        def guarded() -> None:
            try:
                work(*arguments)
            except Exception as error:  # the next barrier reports it
                self.failure = error

        threading.Thread(target=guarded, daemon=True).start()

    def renew_leases(self) -> None:
        while True:
            now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
            for node in NODES:
                self.api.must("PATCH", f"{LEASES}/{node}", {"spec": {"renewTime": now}}, "merge")
            time.sleep(10)

    def follow(self, resource: str) -> None:
        for event in self.api.watch(path_of(resource)):
            with self.changed:
                namespace = event["object"]["metadata"]["namespace"]
                self.namespaces[namespace].record(resource, event)
                if namespace == CANARY:
                    self.changed.notify_all()

    def barrier(self) -> None:
        """Blocks until the controllers have responded to a new change. Their queues are in order, so earlier work has begun too."""
        self.barriers += 1
        specs = canaries(self.barriers)
        for resource, spec in specs.items():
            if self.barriers == 1:
                self.api.must("POST", path_of(resource, CANARY), {"metadata": {"name": CANARY}, "spec": spec})
            else:
                change = {key: spec[key] for key in ("minReadySeconds", "minAvailable", "suspend") if key in spec}
                self.api.must("PATCH", path_of(resource, CANARY, CANARY), {"spec": change}, "merge")
        objects = self.namespaces[CANARY].objects

        def late() -> list[str]:
            return [of for of, spec in specs.items() if (of, CANARY) not in objects or not responded(objects[of, CANARY], spec)]

        with self.changed:
            self.changed.wait_for(lambda: self.failure or not late(), 300)
            if self.failure or late():
                raise Broken(f"{self.name}: {self.failure or f'the controllers of {late()} have not responded for 300 s'}")
