"""Nodes for Kubernetes' control plane. They ask less of it than kubelets: one watch in all, one status for each Pod, and no Events."""
import concurrent.futures
import contextlib
import datetime
import pathlib
import threading
import time
from multiprocessing.connection import Connection

from tests.bench.envelope.meters import API_ERRORS, connect
from tests.kubernetes.twin import kubelet
from tests.kubernetes.twin.api import Api, Json

WORKERS = 32
RENEW_S = 30  # as Kubus' simulated nodes
RESOURCES = {"cpu": "32", "memory": "256Gi", "pods": "110"}  # the same
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
# A renewal that an overloaded server delays must not cost Kubernetes a node.
CONTROLLER_OPTIONS = ("--node-monitor-grace-period=5m",)


def now() -> str:
    return datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def register(api: Api, name: str) -> None:
    ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": now(), "lastTransitionTime": now()}
    api.must("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name, "kubernetes.io/os": "linux"}},
                                       "status": {"capacity": RESOURCES, "allocatable": RESOURCES, "conditions": [ready]}})
    api.must("POST", LEASES, {"metadata": {"name": name}, "spec": {"holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": now()}})


def renew_leases(api: Api, names: list[str]) -> None:
    due = time.monotonic()
    while True:
        for name in names:
            due += RENEW_S / len(names)
            time.sleep(max(0, due - time.monotonic()))
            with contextlib.suppress(*API_ERRORS):
                api.call("PATCH", f"{LEASES}/{name}", {"spec": {"renewTime": now()}}, "merge")


def serve(api: Api, pod: Json) -> None:
    """Reports a pending Pod as ready, or removes a terminating one. Retries until the server has answered that."""
    while True:
        with contextlib.suppress(*API_ERRORS):
            if "deletionTimestamp" in pod["metadata"]:
                status, _ = kubelet.remove(api, pod)
            else:
                status, _ = kubelet.report(api, pod, ready=True)
            if status < 300 or status == 404:
                return
        time.sleep(0.1)


def serve_pods(api: Api) -> None:
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as workers:
        while True:
            with contextlib.suppress(*API_ERRORS):
                for event in api.watch("/api/v1/pods?fieldSelector=spec.nodeName!%3D"):
                    pod = event["object"]
                    starts = pod["status"]["phase"] == "Pending" and "deletionTimestamp" not in pod["metadata"]
                    if event["type"] != "DELETED" and (starts or pod["metadata"].get("deletionGracePeriodSeconds")):
                        workers.submit(serve, api, pod)
            time.sleep(1)


def run_nodes(folder: pathlib.Path, server: str, count: int, parent: Connection) -> None:
    """Runs until the parent ends."""
    api, names = connect(folder, server), [f"hollow-{i}" for i in range(count)]
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as workers:
        list(workers.map(lambda name: register(api, name), names))
    for i in range(min(WORKERS, count)):
        threading.Thread(target=renew_leases, args=(api, names[i::WORKERS]), daemon=True).start()
    threading.Thread(target=serve_pods, args=(api,), daemon=True).start()
    parent.recv()
