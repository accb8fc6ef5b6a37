"""Requests to an admission subscriber, and its answers."""
import inspect
import json
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from . import codec
from .bus import log
from .schema import Object, kind_in


@dataclass(frozen=True)
class AdmissionRequest:
    operation: str  # "CREATE", "UPDATE", "DELETE"
    group: str
    resource: str
    namespace: str
    name: str
    subresource: str
    actor: str
    user: str
    groups: list[str]
    dry_run: bool
    # After and before the write. Of Secrets only the metadata; None if there is none or the kind is unknown.
    object: Object | None
    old_object: Object | None


@dataclass(frozen=True)
class Verdict:
    allowed: bool
    message: str = ""
    patch: Sequence[Mapping[str, Any]] = ()
    warnings: Sequence[str] = ()


def allow(patch: Sequence[Mapping[str, Any]] = (), warnings: Sequence[str] = ()) -> Verdict:
    """`patch`: a JSON patch that changes the object."""
    return Verdict(True, patch=patch, warnings=warnings)


def refuse(message: str) -> Verdict:
    return Verdict(False, message)


Judge = Callable[[AdmissionRequest], Verdict | Awaitable[Verdict]]


async def answer(judge: Judge, data: bytes) -> bytes:
    """A judge that raises an exception refuses."""
    asked = codec.decode("wire.AdmissionRequest", data)
    try:
        kind = kind_in(asked)
        texts = {key: asked.get(key, "") for key in ("operation", "group", "resource", "namespace", "name", "subresource", "actor", "user")}
        result = judge(AdmissionRequest(groups=asked.get("groups", []), dry_run=asked["dryRun"], object=kind.decode(asked.get("object")),
                                        old_object=kind.decode(asked.get("oldObject")), **texts))
        verdict = await result if inspect.isawaitable(result) else result
        return codec.encode("wire.AdmissionResponse", {
            "id": asked.get("id"), "allowed": verdict.allowed, "message": verdict.message, "warnings": verdict.warnings,
            "patch": json.dumps(verdict.patch).encode() if verdict.patch else None})
    except Exception as problem:
        log.exception("the admission subscriber failed")
        return codec.encode("wire.AdmissionResponse", {"id": asked.get("id"), "allowed": False, "message": f"it failed: {problem!r}"})
