"""Executes one step of a script in one cluster. README.md describes the steps."""
import datetime
import json
from typing import Any

from tests.kubernetes.twin import kubelet
from tests.kubernetes.twin.api import RESOURCES, Json, path_of
from tests.kubernetes.twin.cluster import Cluster
from tests.kubernetes.twin.compare import NUDGE, rank, view

Response = tuple[int, bytes]
NO_TARGET: Response = (0, b"no such object")


def expand(value: Any, cluster: Cluster, namespace: str) -> Any:
    """Replaces $NAMESPACE, $LAST_YEAR and "$UID resource name" in all texts."""
    if isinstance(value, dict):
        return {expand(k, cluster, namespace): expand(v, cluster, namespace) for k, v in value.items()}
    if isinstance(value, list):
        return [expand(item, cluster, namespace) for item in value]
    if not isinstance(value, str):
        return value
    if value.startswith("$UID "):
        _, resource, name = value.split()
        owner = cluster.namespaces[namespace].objects.get((resource, name))
        return owner["metadata"]["uid"] if owner else "00000000-0000-0000-0000-000000000000"
    return value.replace("$NAMESPACE", namespace).replace("$LAST_YEAR", str(datetime.date.today().year - 1))


def target(step: Json, cluster: Cluster, namespace: str) -> Json | None:
    """Returns the object that `pick` selects. Objects of equal rank are interchangeable."""
    content, resource = cluster.namespaces[namespace], step.get("resource", "pods")
    items = [item for item in content.all(resource) if "deletionTimestamp" not in item["metadata"]]
    if step["do"] in ("ready", "exit", "patch") and resource == "pods":
        items = [pod for pod in items if pod["status"]["phase"] == "Running"]
    items.sort(key=lambda item: rank(view(resource, item, content)))
    return items[step["pick"] % len(items)] if items else None


def execute(step: Json, cluster: Cluster, namespace: str) -> Response:
    step = expand(step, cluster, namespace)
    api, verb, resource = cluster.api, step["do"], step.get("resource", "pods")
    if verb == "create":
        version, kind = RESOURCES[resource]
        return api.call("POST", path_of(resource, namespace), step["object"] | {"apiVersion": version, "kind": kind})
    if verb == "label-node":
        return api.call("PATCH", f"/api/v1/nodes/{step['name']}", {"metadata": {"labels": {namespace: step["value"]}}}, "merge")
    item = target(step, cluster, namespace) if "pick" in step else cluster.namespaces[namespace].objects.get((resource, step["name"]))
    if not item:
        return NO_TARGET
    name = item["metadata"]["name"]
    if verb == "patch":
        return api.call("PATCH", path_of(resource, namespace, name, step.get("subresource", "")), step["patch"], step.get("type", "merge"))
    if verb == "ready":
        return kubelet.report(api, item, ready=step["value"])
    if verb == "exit":
        return kubelet.report(api, item, exit_code=step["code"])
    if resource == "pods" and item["spec"]["restartPolicy"] == "Never" and not kubelet.ended(item):
        kubelet.report(api, item)  # a Job's back-off then counts from long ago, not from the deletion
    if verb == "evict":
        return api.call("POST", kubelet.pod_path(item, "eviction"), {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
    if verb == "delete":
        return api.call("DELETE", path_of(resource, namespace, name), step.get("options", {}))
    raise ValueError(f"unknown step: {json.dumps(step)}")


def nudge(cluster: Cluster, namespace: str, *resources: str) -> None:
    """Makes the controllers of the resources check their objects now."""
    content = cluster.namespaces[namespace]
    for resource in resources:
        for item in content.all(resource):
            patch = {"metadata": {"annotations": {NUDGE: str(content.events)}}}
            cluster.api.call("PATCH", path_of(resource, namespace, item["metadata"]["name"]), patch, "merge")
