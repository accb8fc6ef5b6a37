"""Recognizes the faults of Kubernetes that Kubus doesn't imitate. Responses have the form that `pair.essence` returns."""
import re
from collections.abc import Iterator
from typing import Any

from tests.kubernetes.twin.api import Json
from tests.kubernetes.twin.custom.values import nodes_of

COMPARES_VALUES = re.compile(r"\b(self|x)[\w.]*(\[0\])? == (self|oldSelf|y\b)")
# CEL sees strings of these formats as other types.
CONVERTED_FORMATS = ("date", "date-time", "duration", "byte")


def values_in(schema: Json, value: Any, path: str = "") -> Iterator[tuple[Json, Any, str]]:
    """Yields a value and those below it, each with its schema and with the steps of its path in one word."""
    yield schema, value, path
    members = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for key, member in members:
        below = schema.get("properties", {}).get(key) or schema.get("items") or schema.get("additionalProperties")
        if isinstance(below, dict):
            yield from values_in(below, member, f"{path}{key}")


def fault_of_equality(schema: Json, value: Any) -> str:
    for node, part, _ in values_in(schema, value):
        if node.get("x-kubernetes-list-type") == "set" and isinstance(part, list):
            # Items are stored by their form in JSON, and looked up by their form in CEL.
            items = node["items"]
            if any(items.get("format") in CONVERTED_FORMATS or (items.get("type") == "number" and isinstance(item, int)) for item in part):
                return "Kubernetes finds a set of numbers, times or bytes unequal to itself"
        # It compares the numbers of fields, and then skips the nulls on the left side.
        if isinstance(part, dict) and any(part.get(name, ...) is None for name in node.get("properties", {})):
            return "Kubernetes finds an object with a null equal to one with another field"
    return ""


def fault_of_rule(cause: str, schema: Json, objects: list[Json]) -> str:
    """Returns the fault of `==` that explains a cause which only one server reports."""
    field, _, detail = cause.split(": ", 2)
    squeezed = lambda path: re.sub(r"[.\[\]']", "", path)
    for node, value, path in (found for whole in objects for found in values_in(schema, whole)):
        for rule in node.get("x-kubernetes-validations", []):
            placed = squeezed(field) in (squeezed(path), squeezed(path + rule.get("fieldPath", "")))
            worded = "messageExpression" in rule or detail in ("", rule.get("message", "").strip(), f"failed rule: {rule['rule']}")
            if placed and worded and COMPARES_VALUES.search(rule["rule"]) and (fault := fault_of_equality(node, value)):
                return fault
    return ""


def null_names(value: Any) -> set[str]:
    members = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    return {name for key, member in members for name in ([str(key)] if member is None else null_names(member))}


def without_nulls_named(value: Any, names: set[str]) -> Any:
    if isinstance(value, dict):
        return {key: without_nulls_named(member, names) for key, member in value.items() if member is not None or key not in names}
    return [without_nulls_named(item, names) for item in value] if isinstance(value, list) else value


def fault_of_definition(ours: Json, theirs: Json) -> str:
    # Every object that gets such a default is invalid.
    mistyped = {cause for cause in ours.get("causes", []) if re.search(r"\.default.*of type integer,string", cause)}
    others = set(ours.get("causes", [])) - mistyped
    if mistyped and others == set(theirs.get("causes", [])):
        return "Kubernetes doesn't check the type of an int-or-string's default"
    return ""


def fault_of_object(ours: Json, theirs: Json, schema: Json, objects: list[Json]) -> str:
    """`objects`: the body of the request, and the last known state of its object."""
    if "object" in ours and "object" in theirs:
        if ours["object"] == theirs["object"]:
            if not theirs["owners"]:
                return "Kubernetes drops all managedFields"
            if all(name.startswith("before-first-apply") for name in theirs["owners"]) and not ours["owners"]:
                return "Kubernetes invents a manager in an apply that sets no field"
        # It validates and owns the null, and prunes it from the response, even if the field is required.
        names = {name for node in nodes_of(schema) for name in null_names(node.get("default"))}
        if without_nulls_named(ours, names) == without_nulls_named(theirs, names):
            return "Kubernetes loses a null inside a default after validating it"
    elif all(response["status"] in (200, 201, 422) for response in (ours, theirs)):
        objects = objects + [response["object"] for response in (ours, theirs) if "object" in response]
        faults = [fault_of_rule(cause, schema, objects) for cause in sorted({*ours.get("causes", [])} ^ {*theirs.get("causes", [])})]
        if faults and all(faults):
            return faults[0]
    return ""
