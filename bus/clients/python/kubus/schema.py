"""Kinds, and their objects as Kubernetes shows them in JSON."""
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from . import codec
from .errors import Error

Object = dict[str, Any]


@dataclass(frozen=True)
class Kind:
    group: str
    resource: str
    # The rest is empty for a custom kind, and for a kind of a newer cluster.
    version: str = ""
    kind: str = ""
    table: str = ""
    namespaced: bool | None = None

    def namespace(self, given: str) -> str:
        """Returns the namespace of one object."""
        return "" if self.namespaced is False else given or ("default" if self.namespaced else "")

    def decode(self, data: bytes | None) -> Any:
        """Returns None if there is no object, or if the kind is built in and newer than the library."""
        if not data:
            return None
        if not self.table:
            return codec.decode_custom(self.group, data)
        # A definition that is older than the built-in kind keeps the table of custom objects.
        if self.kind in ("GRPCRoute", "BackendTLSPolicy") and (custom := codec.decode_custom(self.group, data)):
            return custom
        return {"apiVersion": f"{self.group}/{self.version}".lstrip("/"), "kind": self.kind} | codec.decode(self.table, data)

    def encode(self, value: Mapping[str, Any]) -> bytes:
        if value.get("apiVersion", "").rpartition("/")[2] != self.version:
            raise Error("BadRequest", f"create() takes {self.resource} in version {self.version} only")
        body = {key: part for key, part in value.items() if key not in ("apiVersion", "kind")}
        body["metadata"] = {key: part for key, part in body.get("metadata", {}).items() if key != "managedFields"}
        return codec.encode(self.table, body)


def _by_names() -> dict[str, Kind]:
    out: dict[str, Kind] = {}
    for known in codec.SCHEMA["kinds"]:
        kind = Kind(*(known[key] for key in ("group", "resource", "version", "kind", "table", "namespaced")))
        for name in (kind.resource, kind.kind.lower(), *known["names"]):
            out.setdefault(name, kind)
            out.setdefault(f"{name}.{kind.group}", kind)
    return out


_KINDS = _by_names()


def kind_named(name: str | type) -> Kind:
    """Accepts "pods", "Pod", "po", "deployments.apps" and kinds.Pod. An unknown name is taken as RESOURCE.GROUP."""
    word = (name if isinstance(name, str) else name.__name__).lower()
    resource, _, group = word.partition(".")
    return _KINDS.get(word) or Kind(group, resource)


def kind_in(message: Mapping[str, Any]) -> Kind:
    """Returns the kind that an event or an admission request names."""
    return kind_named(f"{message.get('resource', '')}.{message.get('group', '')}")


def kind_of(value: Mapping[str, Any]) -> Kind:
    if not isinstance(value.get("apiVersion"), str) or not isinstance(value.get("kind"), str):
        raise Error("BadRequest", "the object needs apiVersion and kind")
    if not isinstance(value.get("metadata", {}), Mapping):
        raise Error("BadRequest", "metadata: must be an object")
    group, singular = value["apiVersion"].rpartition("/")[0], value["kind"].lower()
    plural = singular[:-1] + "ies" if singular.endswith("y") else singular + ("es" if singular.endswith("s") else "s")
    return _KINDS.get(f"{singular}.{group}") or Kind(group, plural)
