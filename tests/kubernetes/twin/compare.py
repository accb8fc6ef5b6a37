"""Reduces objects to what must be equal in both clusters, and finds the differences."""
import dataclasses
import json
import pathlib
import re
import tomllib
from collections.abc import Iterator
from typing import Any

from tests.kubernetes.twin.api import Json
from tests.kubernetes.twin.cluster import Namespace
from tests.kubernetes.twin.kubelet import node_for

NUDGE = "twin/nudge"  # an annotation that wakes a controller of Kubernetes
DROPPED = {"resourceVersion", "managedFields", "generation", "creationTimestamp", "message", "lastProbeTime", NUDGE,
           "endpoints.kubernetes.io/last-change-trigger-time"}
# Only the presence of these is compared.
CHOSEN = {"uid", "controller-uid", "batch.kubernetes.io/controller-uid", "ip", "podIP", "nodePort", "deletionTimestamp", "startTime",
          "completionTime", "lastTransitionTime", "lastUpdateTime", "lastSuccessfulTime"}
UNORDERED = {"addresses", "notReadyAddresses", "endpoints", "subsets", "finalizers", "active", "ports"}
ADDRESS = re.compile(r"10\.\d+\.\d+\.\d+")
LISTED = tomllib.loads(pathlib.Path(__file__).with_name("differences.toml").read_text())
LISTED_FIELDS = re.compile("|".join(f"(?:{entry['path']})" for entry in LISTED["field"]))


@dataclasses.dataclass(frozen=True)
class Difference:
    name: str
    path: str  # the resource and the field, without indexes: "pods.status.phase"
    kubus: Any
    kubernetes: Any

    def __str__(self) -> str:
        return f"{self.name}: {self.path}: Kubus {text(self.kubus)[:300]}, Kubernetes {text(self.kubernetes)[:300]}"


def text(value: Any) -> str:
    return json.dumps(value, sort_keys=True)


def neutral_text(value: str, namespace: Namespace) -> str:
    value = namespace.generated_names.get(value, value)
    if ADDRESS.fullmatch(value):
        return "ADDRESS"
    return "-".join([namespace.hashes.get(part, part) for part in value.split("-")])


def neutral(value: Any, namespace: Namespace, key: str = "") -> Any:
    """Returns the value without what each cluster chooses by itself. Empty maps and lists count as absent."""
    if key in CHOSEN and value:
        return "SET"
    if isinstance(value, str):
        return neutral_text(value, namespace)
    if isinstance(value, dict):
        if key == "disruptedPods":
            return len(value) or None
        fields = ((k, neutral(v, namespace, k)) for k, v in value.items() if k not in DROPPED)
        return {k: v for k, v in fields if v is not None} or None
    if isinstance(value, list):
        items = [neutral(item, namespace) for item in value]
        if key == "conditions":
            return {item["type"]: item for item in items} or None
        return (sorted(items, key=text) if key in UNORDERED else items) or None
    return value


def view(resource: str, item: Json, namespace: Namespace) -> Json:
    """Returns the comparable form of an object. It is cached in the object, which a watch replaces at each change."""
    if "view" in item:
        return item["view"]
    out = neutral({key: value for key, value in item.items() if key not in ("apiVersion", "kind")}, namespace)
    if resource != "pods" and "deletionTimestamp" in item["metadata"]:
        out.pop("status", None)  # it depends on the order in which dependents are deleted
    status, spec = out.get("status", {}), out.get("spec", {})
    # The number of generations depends on the order in which controllers ran.
    for part in (status, *status.get("conditions", {}).values()):
        if "observedGeneration" in part:
            part["observedGeneration"] = "CURRENT" if part["observedGeneration"] == item["metadata"].get("generation") else "OLD"
    if status.get("failedIndexes") == "":
        del status["failedIndexes"]
    if "SuccessCriteriaMet" in status.get("conditions", {}):
        status["conditions"].pop("Suspended", None)  # Kubernetes omits it if the suspension decides the Job
    progress = status.get("conditions", {}).get("Progressing", {})
    if progress.get("reason") in ("NewReplicaSetCreated", "FoundNewReplicaSet"):
        progress["reason"] = "ReplicaSetUpdated"
    if resource == "pods" and "affinity" in spec:
        # A rolling update of a DaemonSet takes the nodes in any order. Scripts that select nodes update all at once.
        spec["affinity"] = node_for(item) if "nodeSelector" in spec else "NODE"
        if "nodeName" in spec:
            spec["nodeName"] = "NODE"
    for container in spec.get("containers", []):
        for variable in container.get("env", []):
            if variable["name"] == "JOB_COMPLETION_INDEX" and variable.pop("valueFrom", None):  # Kubus writes the value itself
                variable["value"] = out["metadata"]["annotations"]["batch.kubernetes.io/job-completion-index"]
    for endpoint in out.get("endpoints", []) + [a for s in out.get("subsets", []) for k in s if k != "ports" for a in s[k]]:
        endpoint["nodeName"] = "NODE"
    item["view"] = out
    return out


def rank(item: Json) -> tuple[str, ...]:
    """Orders the views of objects with generated names in the same way in both clusters."""
    meta, status = item["metadata"], item.get("status", {})
    labels = {key: value for key, value in meta.get("labels", {}).items() if key != "pod-template-generation"}  # only Kubernetes has it
    return (meta["name"], text(labels), text(meta.get("ownerReferences")), meta.get("deletionTimestamp", ""), status.get("phase", ""),
            text(status.get("containerStatuses")), text(item.get("spec", {}).get("affinity")), text(meta.get("annotations")), text(item.get("ports")))


def views(namespace: Namespace) -> dict[tuple[str, str], list[Json]]:
    out: dict[tuple[str, str], list[Json]] = {}
    # While a workload terminates, Kubernetes can create its last revision again.
    terminating = any("deletionTimestamp" in item["metadata"] for item in namespace.all("statefulsets") + namespace.all("daemonsets"))
    for (resource, name), item in namespace.objects.copy().items():
        if name != "kube-root-ca.crt" and not (terminating and resource == "controllerrevisions"):
            seen = view(resource, item, namespace)
            out.setdefault((resource, seen["metadata"]["name"]), []).append(seen)
    return out


def between(name: str, path: str, ours: Any, theirs: Any) -> Iterator[Difference]:
    if ours == theirs or LISTED_FIELDS.fullmatch(path):
        return
    if isinstance(ours or {}, dict) and isinstance(theirs or {}, dict) and (ours or theirs):
        ours, theirs = ours or {}, theirs or {}
        for key in sorted(ours.keys() | theirs.keys()):
            yield from between(name, f"{path}.{key}", ours.get(key), theirs.get(key))
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for one, other in zip(ours, theirs):
            yield from between(name, path, one, other)
    else:
        yield Difference(name, path, ours, theirs)


def differences(kubus: Namespace, kubernetes: Namespace) -> list[Difference]:
    """Returns the differences that aren't listed. Those in the number of objects come first."""
    ours, theirs = views(kubus), views(kubernetes)
    counts: list[Difference] = []
    fields: list[Difference] = []
    for resource, name in sorted(ours.keys() | theirs.keys()):
        one, other = ours.get((resource, name), []), theirs.get((resource, name), [])
        if len(one) != len(other):
            counts.append(Difference(name, f"{resource}.count", len(one), len(other)))
        elif one != other:
            fields += between(name, resource, sorted(one, key=rank), sorted(other, key=rank))
    return counts + list({str(difference): difference for difference in fields}.values())
