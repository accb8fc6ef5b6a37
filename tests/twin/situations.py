"""Recognizes the situations of differences.toml, in which Kubus acts differently on purpose."""
import re
from collections.abc import Callable

from tests.twin.api import Json
from tests.twin.cluster import Namespace
from tests.twin.compare import LISTED, Difference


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


RECOGNIZERS: dict[str, Callable[[Namespace, Namespace], bool]] = {
    "outdated-unready-member": outdated_unready_member,
    "partition-holds": partition_holds,
    "recreating": recreating,
    "failing-job": failing_job,
}


def find(kubus: Namespace, kubernetes: Namespace, found: list[Difference]) -> Json:
    """Returns the entry that explains the differences, or an empty one."""
    return next((entry for entry in LISTED["situation"]
                 if all(re.fullmatch(entry.get("path", ".*"), d.path) for d in found) and RECOGNIZERS[entry["name"]](kubus, kubernetes)), {})
