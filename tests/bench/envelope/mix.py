"""The objects of Kubernetes' load test, and the checks that a cluster runs them."""
from collections import Counter
from collections.abc import Iterator

from tests.kubernetes.twin.api import Api, Broken, Json, path_of

NODES_PER_NAMESPACE = 100
SIZES = [5] * 300 + [30] * 25 + [250] * 3  # of the Deployments of a namespace; every second has a Service
PODS = sum(SIZES)
SERVED_PODS = sum(SIZES[1::2])
FIRST_IMAGE, NEXT_IMAGE = "x", "y"
NEXT_LABEL = "updated"  # only the Pods of the rolling update have it
KINDS = ("pods", "replicasets", "deployments", "services", "endpoints", "endpointslices")


def deployment(namespace: str, name: str, replicas: int, image: str) -> Json:
    labels = {"app": name} | ({NEXT_LABEL: "true"} if image == NEXT_IMAGE else {})
    container = {"name": "c", "image": image, "resources": {"requests": {"cpu": "10m", "memory": "10M"}}}
    template = {"metadata": {"labels": labels}, "spec": {"enableServiceLinks": False, "containers": [container]}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name, "namespace": namespace},
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}}


def manifests(namespace: str, image: str) -> Iterator[Json]:
    yield {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
    for i, size in enumerate(SIZES):
        yield deployment(namespace, f"d{i}", size, image)
        if i % 2:
            yield {"apiVersion": "v1", "kind": "Service", "metadata": {"name": f"d{i}", "namespace": namespace},
                   "spec": {"selector": {"app": f"d{i}"}, "ports": [{"port": 80}]}}


def apply(api: Api, manifest: Json) -> None:
    meta, resource = manifest["metadata"], manifest["kind"].lower() + "s"
    path = path_of(resource, meta["namespace"], meta["name"]) if "namespace" in meta else f"/api/v1/{resource}/{meta['name']}"
    status, text = api.call("PATCH", f"{path}?fieldManager=envelope", manifest, "apply")
    if status >= 300:
        raise Broken(f"apply of {path}: {status} {text.decode()}")


def items(api: Api, path: str) -> list[Json]:
    return api.must("GET", path)["items"] or []


def is_ready(pod_or_node: Json) -> bool:
    return any(c["type"] == "Ready" and c["status"] == "True" for c in pod_or_node.get("status", {}).get("conditions") or [])


def ready_pods(workload: Json, image: str) -> int:
    """Returns the number of a Deployment's Pods that have this image and are ready. During a rollout it is a lower bound."""
    spec, status = workload["spec"], workload.get("status", {})
    if spec["template"]["spec"]["containers"][0]["image"] != image or status.get("observedGeneration", 0) < workload["metadata"]["generation"]:
        return 0
    old = status.get("replicas", 0) - status.get("updatedReplicas", 0)
    return int(max(0, min(spec["replicas"], status.get("readyReplicas", 0) - old)))


def ready_endpoints(endpoint_slice: Json) -> list[Json]:
    return [e for e in endpoint_slice.get("endpoints") or [] if e.get("conditions", {}).get("ready", True)]


def check_namespace(api: Api, namespace: str, image: str) -> str:
    """Returns what is wrong, or "" if the Deployments have exactly their Pods, ready and with this image, and the Services name these."""
    pods = items(api, path_of("pods", namespace))
    for pod in pods:
        meta = pod["metadata"]
        if pod["spec"]["containers"][0]["image"] != image or "deletionTimestamp" in meta or not is_ready(pod):
            return f"Pod {namespace}/{meta['name']} is old, terminating or not ready"
    if Counter(pod["metadata"]["labels"]["app"] for pod in pods) != {f"d{i}": size for i, size in enumerate(SIZES)}:
        return f"the {len(pods)} Pods of {namespace} don't match the replicas of its Deployments"
    expected = {(pod["metadata"]["labels"]["app"], pod["metadata"]["uid"], pod["status"]["podIP"]) for pod in pods
                if int(pod["metadata"]["labels"]["app"][1:]) % 2}
    named = {(s["metadata"]["labels"]["kubernetes.io/service-name"], e["targetRef"]["uid"], e["addresses"][0])
             for s in items(api, path_of("endpointslices", namespace)) for e in ready_endpoints(s)}
    if named != expected:
        return f"the Services of {namespace} lack {len(expected - named)} Pods, and name {len(named - expected)} others"
    return ""


def leftovers(api: Api, namespace: str) -> str:
    """Returns the resources that still have objects in the namespace, or "" if there are none."""
    left = [kind for kind in KINDS if items(api, path_of(kind, namespace))]
    return f"{namespace} still has {', '.join(left)}" if left else ""
