"""Recognizes the situations of differences.toml, in which Kubus acts differently on purpose, or Kubernetes has a race or a fault."""
import re
from collections.abc import Callable

from tests.kubernetes.twin.api import Json
from tests.kubernetes.twin.cluster import Namespace
from tests.kubernetes.twin.compare import LISTED, Difference


def is_ready(pod: Json) -> bool:
    return any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))


def outdated_unready_member(_: Namespace, kubernetes: Namespace) -> bool:
    revisions = [item.get("status", {}).get("updateRevision") for item in kubernetes.all("statefulsets")]
    return bool(revisions) and any(
        not is_ready(pod) and pod["metadata"].get("labels", {}).get("controller-revision-hash") not in (None, *revisions) for pod in kubernetes.all("pods"))


def partition_holds(kubus: Namespace, kubernetes: Namespace) -> bool:
    def updating(item: Json) -> bool:
        return item.get("status", {}).get("currentRevision") != item.get("status", {}).get("updateRevision")

    return any(ours["spec"]["updateStrategy"].get("rollingUpdate", {}).get("partition") and updating(ours) and not updating(theirs)
               for ours, theirs in zip(kubus.all("statefulsets"), kubernetes.all("statefulsets")))


def pods_terminate(content: Namespace) -> bool:
    return any("deletionTimestamp" in pod["metadata"] for pod in content.all("pods"))


def recreating(_: Namespace, kubernetes: Namespace) -> bool:
    return pods_terminate(kubernetes) and any(item["spec"]["strategy"]["type"] == "Recreate" for item in kubernetes.all("deployments"))


def failing_job(_: Namespace, kubernetes: Namespace) -> bool:
    conditions = [condition for job in kubernetes.all("jobs") for condition in job.get("status", {}).get("conditions", [])]
    return pods_terminate(kubernetes) and any(condition["type"] == "FailureTarget" for condition in conditions)


def reason_of(item: Json, condition: str) -> str | None:
    return next((c.get("reason") for c in item.get("status", {}).get("conditions", []) if c["type"] == condition), None)


def parallel_update_waits(kubus: Namespace, kubernetes: Namespace) -> bool:
    parallel = any(item["spec"]["podManagementPolicy"] == "Parallel" for item in kubus.all("statefulsets"))
    return parallel and pods_terminate(kubernetes) and not pods_terminate(kubus) and not all(is_ready(pod) for pod in kubus.all("pods"))


def recreate_rolls_back(_: Namespace, kubernetes: Namespace) -> bool:
    reused = any("deployment.kubernetes.io/revision-history" in item["metadata"].get("annotations", {}) for item in kubernetes.all("replicasets"))
    return reused and any(item["spec"]["strategy"]["type"] == "Recreate" and reason_of(item, "Progressing") == "NewReplicaSetAvailable"
                          and item["status"].get("unavailableReplicas") for item in kubernetes.all("deployments"))


def paused_failure(kubus: Namespace, _: Namespace) -> bool:
    fails = any(reason_of(item, "ReplicaFailure") for item in kubus.all("replicasets"))
    return any(item["spec"].get("paused") and bool(reason_of(item, "ReplicaFailure")) == fails for item in kubus.all("deployments"))


def budget_cannot_count(*contents: Namespace) -> bool:
    return all(any(reason_of(item, "DisruptionAllowed") == "SyncFailed" for item in content.all("poddisruptionbudgets")) for content in contents)


def empty_label_of_empty_slice(kubus: Namespace, kubernetes: Namespace) -> bool:
    def filled_labels(content: Namespace) -> list[Json]:
        return [{k: v for k, v in item["metadata"]["labels"].items() if v} for item in content.all("endpointslices") if not item.get("endpoints")]

    return bool(filled_labels(kubus)) and filled_labels(kubus) == filled_labels(kubernetes)


RECOGNIZERS: dict[str, Callable[[Namespace, Namespace], bool]] = {
    "outdated-unready-member": outdated_unready_member,
    "partition-holds": partition_holds,
    "recreating": recreating,
    "failing-job": failing_job,
    "parallel-update-waits": parallel_update_waits,
    "recreate-rolls-back": recreate_rolls_back,
    "paused-failure": paused_failure,
    "budget-cannot-count": budget_cannot_count,
    "empty-label-of-empty-slice": empty_label_of_empty_slice,
}


def find(kubus: Namespace, kubernetes: Namespace, found: list[Difference]) -> Json:
    """Returns the entry that explains the differences, or an empty one."""
    return next((entry for entry in LISTED["situation"]
                 if all(re.fullmatch(entry.get("path", ".*"), d.path) for d in found) and RECOGNIZERS[entry["name"]](kubus, kubernetes)), {})
