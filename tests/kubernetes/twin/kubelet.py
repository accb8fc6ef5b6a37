"""The stand-in for scheduler and kubelets. It acts only when called, so both clusters pass through the same states."""
import zlib

from tests.kubernetes.twin.api import Api, Json, path_of

# All that it reports happened long ago. So no back-off of a Job is pending, and a small minReadySeconds has passed.
LONG_AGO = "2020-01-01T00:00:00Z"
BAD_IMAGE = "web:never-ready"


def pod_path(pod: Json, *rest: str) -> str:
    return path_of("pods", pod["metadata"]["namespace"], pod["metadata"]["name"], *rest)


def ended(pod: Json) -> bool:
    return pod["status"]["phase"] in ("Succeeded", "Failed")


def report(api: Api, pod: Json, ready: bool = False, exit_code: int | None = None) -> tuple[int, bytes]:
    """Writes the status of a Pod that runs, or that has ended with the exit code."""
    state: Json = {"running": {"startedAt": LONG_AGO}}
    phase = "Running"
    if exit_code is not None:
        state = {"terminated": {"exitCode": exit_code, "startedAt": LONG_AGO, "finishedAt": LONG_AGO}}
        phase = "Failed" if exit_code else "Succeeded"
    number = zlib.crc32(pod["metadata"]["uid"].encode())
    address = f"10.{128 + number % 100}.{number >> 8 & 255}.{1 + (number >> 16) % 250}"
    status = {
        "phase": phase, "startTime": LONG_AGO, "podIP": address, "podIPs": [{"ip": address}],
        "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": LONG_AGO}],
        "containerStatuses": [{"name": c["name"], "image": c["image"], "imageID": "", "ready": ready, "restartCount": 0, "state": state}
                              for c in pod["spec"]["containers"]],
    }
    return api.call("PATCH", pod_path(pod, "status"), {"status": status}, "strategic")


def remove(api: Api, pod: Json) -> tuple[int, bytes]:
    """Confirms that a terminating Pod has stopped."""
    return api.call("DELETE", pod_path(pod), {"gracePeriodSeconds": 0, "preconditions": {"uid": pod["metadata"]["uid"]}})


def node_for(pod: Json) -> str:
    """Returns the node that a DaemonSet has chosen. All other Pods share one node, so none is preferred when scaling down."""
    required = pod["spec"].get("affinity", {}).get("nodeAffinity", {}).get("requiredDuringSchedulingIgnoredDuringExecution")
    return required["nodeSelectorTerms"][0]["matchFields"][0]["values"][0] if required else "n0"


def tick(api: Api, pods: list[Json]) -> bool:
    """Starts the pending Pods and removes the terminating ones. Returns whether there were any."""
    acted = False
    for pod in pods:
        meta = pod["metadata"]
        if meta.get("deletionGracePeriodSeconds"):
            if meta.get("finalizers") and not ended(pod):
                report(api, pod, exit_code=143)
            remove(api, pod)
            acted = True
        elif pod["status"]["phase"] == "Pending" and "deletionTimestamp" not in meta:
            if "nodeName" not in pod["spec"]:
                api.call("POST", pod_path(pod, "binding"), {"metadata": {"name": meta["name"]}, "target": {"name": node_for(pod)}})
            report(api, pod, ready=pod["spec"]["containers"][0]["image"] != BAD_IMAGE)
            acted = True
    return acted
