"""Recognizes the situations of differences.toml, in which Kubus acts differently on purpose."""
from collections.abc import Callable

from tests.twin.api import Json
from tests.twin.cluster import Namespace
from tests.twin.compare import LISTED


def is_ready(pod: Json) -> bool:
    return any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", []))


def outdated_unready_member(_: Namespace, kubernetes: Namespace) -> bool:
    revisions = [item.get("status", {}).get("updateRevision") for item in kubernetes.all("statefulsets")]
    return bool(revisions) and any(
        not is_ready(pod) and pod["metadata"].get("labels", {}).get("controller-revision-hash") not in (None, *revisions) for pod in kubernetes.all("pods"))


RECOGNIZERS: dict[str, Callable[[Namespace, Namespace], bool]] = {
    "outdated-unready-member": outdated_unready_member,
}


def find(kubus: Namespace, kubernetes: Namespace) -> str | None:
    return next((entry["name"] for entry in LISTED["situation"] if RECOGNIZERS[entry["name"]](kubus, kubernetes)), None)
