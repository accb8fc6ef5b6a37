"""Draws definitions with schemas and rules, stricter versions of them, and broken ones."""
import copy
import random
import re
from typing import Any

from tests.kubernetes.twin.api import Json
from tests.kubernetes.twin.custom.values import FORMATS, Values, nodes_of

NAMES = ["size", "name", "mode", "items", "x-y", "namespace", "a.b", "count", "if", "on__off", "url/path"]
PATTERNS = ["^[a-z]+$", "^(?i)ab?c*$", r"^\d{1,3}(m|Mi)?$", "b", "^[[:alpha:]][-a-z0-9]*$"]
# Conditions on a value V, by its type in CEL.
CONDITIONS = {
    "integer": ["V >= 2", "V % 2 == 0", "V in [0, 1, 2, 3, 5, 8]", "10 / V > 1", "double(V) < 6.5", "string(V).size() == 1"],
    "number": ["V < 7.5", "V != 2.0", "int(V) != 3", "V > 1"],
    "boolean": ["V", "V || !V", "V ? true : 1 < 2"],
    "string": ["V.size() < 5", "V != 'b'", "!V.startsWith('a')", "V.matches('^[a-z]*$')", "V.lowerAscii() == V", "!V.contains('-')",
               "V.split('.').size() < 2", "!isIP(V)", "!isQuantity(V) || quantity(V).isLessThan(quantity('5'))", "V.substring(1) != 'eb'"],
    "int-or-string": ["type(V) == int || V.endsWith('%')", "type(V) == string ? V != 'a' : V < 5"],
    "date-time": ["V < timestamp('2030-01-01T00:00:00Z')", "V.getFullYear() == 2026"],
    "date": ["V.getMonth() == 0"],
    "duration": ["V > duration('2m')", "V.getMinutes() < 60"],
    "byte": ["size(V) > 1", "V != b'a'"],
    "array": ["V.size() != 2", "V.all(x, V.exists_one(y, x == y))", "V.size() == 0 || V[0] == V[V.size() - 1]", "(V + V).size() != 2"],
    "map": ["V.size() < 3", "'a' in V", "V.all(k, k.size() == 1)", "!has(V.b)", "V.?a.hasValue() || V.size() < 2"],
    "object": ["V == V"],
}
KEYWORD_FAULTS: list[Json] = [
    {"type": "text"}, {"type": "null"}, {"type": ""}, {"type": "array"}, {"type": "object"}, {"type": "string"}, {"uniqueItems": True}, {"$ref": "#/a"},
    {"$schema": "x"}, {"id": "a"}, {"definitions": {"a": {"type": "string"}}}, {"patternProperties": {"a": {"type": "string"}}}, {"items": [{"type": "string"}]},
    {"additionalProperties": False}, {"additionalProperties": True}, {"additionalProperties": {"type": "string"}}, {"pattern": "(a"}, {"pattern": "(?=a)"},
    {"default": 7}, {"default": "zz"}, {"default": {"odd": 1}}, {"default": []}, {"nullable": True}, {"format": "odd"}, {"maxLength": "1"}, {"odd": 1},
    {"x-kubernetes-preserve-unknown-fields": False}, {"x-kubernetes-preserve-unknown-fields": True}, {"x-kubernetes-int-or-string": True},
    {"x-kubernetes-embedded-resource": True}, {"x-kubernetes-list-type": "map"}, {"x-kubernetes-list-type": "set"}, {"x-kubernetes-list-type": "bag"},
    {"x-kubernetes-list-map-keys": ["odd"]}, {"x-kubernetes-list-map-keys": ["name", "name"]}, {"x-kubernetes-map-type": "atomic"}, {"x-kubernetes-map-type": "odd"},
    {"anyOf": [{"type": "string"}]}, {"not": {"description": "a", "nullable": True}}, {"allOf": [{"properties": {"odd": {"minimum": 1}}}]},
    {"oneOf": [{"default": 1}, {"items": {"x-kubernetes-validations": [{"rule": "true"}]}}]}, {"properties": {"metadata": {"type": "object", "required": ["name"]}}},
    *({"x-kubernetes-validations": [rule]} for rule in (
        {"rule": " "}, {"rule": "self.odd == 1"}, {"rule": "1"}, {"rule": "self =="}, {"rule": "self == oldSelf"}, {"rule": "true", "message": "a\nb"},
        {"rule": "true &&\ntrue"}, {"rule": "true", "reason": "Odd"}, {"rule": "true", "fieldPath": ".odd"}, {"rule": "true", "fieldPath": "['name']"},
        {"rule": "true", "messageExpression": "1"}, {"rule": "true", "optionalOldSelf": True}, {"rule": "self.all(a, self.all(b, self.all(c, a == b || b == c)))"},
        {"rule": "self.matches(self)"}, {"rule": "true", "messageExpression": "'is ' + string(self)"})),
]
# A path in the definition, and a value for it.
FIELD_FAULTS: list[tuple[str, Any]] = [
    ("spec.group", "nodot"), ("spec.group", "twin.k8s.io"), ("spec.scope", "Global"), ("spec.scope", ""), ("spec.names.plural", "Things"), ("spec.names.kind", "A_b"),
    ("spec.names.listKind", "Thing"), ("spec.names.shortNames", ["A"]), ("spec.names.categories", ["a.b"]), ("spec.preserveUnknownFields", True),
    ("spec.versions.0.storage", False), ("spec.versions.0.schema", None), ("spec.versions.0.deprecationWarning", "old"),
    ("spec.versions.0.subresources", {"scale": {"specReplicasPath": ".status.a", "statusReplicasPath": "a", "labelSelectorPath": ".a"}}),
    ("spec.versions.0.additionalPrinterColumns", [{"name": "", "type": "text", "format": "odd", "jsonPath": "a"}]),
    *(("spec.versions.0.selectableFields", [{"jsonPath": path}] * 2) for path in (".spec", ".spec.name", ".spec.size", "spec", ".spec['name']", ".metadata.name", "")),
    ("spec.conversion", {"strategy": "Odd"}), ("spec.conversion", {"strategy": "Webhook"}), ("spec.conversion", {"strategy": "None", "webhook": {"conversionReviewVersions": ["v1"]}}),
    *(("spec.conversion", {"strategy": "Webhook", "webhook": {"conversionReviewVersions": versions, "clientConfig": client}}) for versions, client in (
        (["v2", "v2"], {}), (["v1"], {"url": "http://a@127.0.0.1/?b#c"}), (["v1"], {"service": {"name": "", "namespace": "", "path": "a//B", "port": 0}}))),
]


def cel_type(schema: Json) -> str:
    if schema.get("x-kubernetes-int-or-string"):
        return "int-or-string"
    if schema.get("format") in CONDITIONS:
        return schema["format"]
    return "map" if "additionalProperties" in schema else schema.get("type", "")


def is_typed(schema: Json) -> bool:
    """Whether rules can access the value."""
    below = schema.get("items") or schema.get("additionalProperties")
    return bool(cel_type(schema)) and (not below or is_typed(below))


def identifier(name: str) -> str:
    if name in ("namespace", "if"):
        return f"__{name}__"
    return name.replace("__", "__underscores__").replace(".", "__dot__").replace("-", "__dash__").replace("/", "__slash__")


class Schemas:
    def __init__(self, dice: random.Random) -> None:
        self.dice = dice

    def maybe(self, chance: float, keywords: Json) -> Json:
        return keywords if self.dice.random() < chance else {}

    def scalar(self) -> Json:
        dice, maybe = self.dice, self.maybe
        kind = dice.choice(["string"] * 4 + ["integer"] * 3 + ["number", "boolean", "int-or-string"])
        if kind == "int-or-string":
            return {"x-kubernetes-int-or-string": True} | maybe(0.5, {"anyOf": [{"type": "integer"}, {"type": "string"}]})
        out: Json = {"type": kind}
        if kind == "string":
            out |= maybe(0.85, {"maxLength": dice.choice([4, 40, 64])})
            out |= dice.choice([{}, {}, {"minLength": 2}, {"pattern": dice.choice(PATTERNS)}, {"enum": ["a", "b", "web"]},
                                {"format": dice.choice(list(FORMATS)), "maxLength": 64}])
            out |= maybe(0.08, {"not": {"enum": ["b"]}}) | maybe(0.05, {"anyOf": [{"pattern": "a"}, {"minLength": 3}]})
        elif kind != "boolean":
            out |= maybe(0.4, {"minimum": dice.randint(-2, 2)} | maybe(0.2, {"exclusiveMinimum": True}))
            out |= maybe(0.4, {"maximum": dice.randint(5, 9)} | maybe(0.2, {"exclusiveMaximum": True}))
            out |= maybe(0.05, {"multipleOf": 2}) | maybe(0.2, {"format": "int32" if kind == "integer" else "double"})
            out |= maybe(0.05, {"allOf": [{"minimum": 1}, {"maximum": 8}]}) | maybe(0.05, {"oneOf": [{"maximum": 4}, {"minimum": 4}]})
        return out

    def struct(self, depth: int, correlated: bool) -> Json:
        names = self.dice.sample(NAMES, self.dice.randint(1, 4))
        out: Json = {"type": "object", "properties": {name: self.draw(depth + 1, correlated) for name in names}}
        out |= self.maybe(0.4, {"required": names[:1]}) | self.maybe(0.1, {"x-kubernetes-map-type": "atomic"})
        out |= self.maybe(0.12, {"x-kubernetes-preserve-unknown-fields": True}) | self.maybe(0.06, {"x-kubernetes-embedded-resource": True})
        return out | self.maybe(0.08, {self.dice.choice(["oneOf", "anyOf"]): [{"required": [name]} for name in names[:2]]})

    def array(self, depth: int, correlated: bool) -> Json:
        kind = self.dice.choice(["", "atomic", "set", "map", "map"])
        out: Json = {"type": "array"} | self.maybe(0.85, {"maxItems": self.dice.randint(2, 5)}) | self.maybe(0.15, {"minItems": 1})
        if kind == "map":
            items = self.struct(depth + 1, correlated)
            items["properties"]["id"] = {"type": "string", "maxLength": 10}
            items["required"] = [*items.get("required", []), "id"]
            items["properties"] |= self.maybe(0.3, {"port": {"type": "integer", "default": 1}})
            out["x-kubernetes-list-map-keys"] = [key for key in ("port", "id") if key in items["properties"]]
            self.add_rule(items, correlated)
        elif kind == "set":
            items = self.scalar()  # Kubernetes can track no owners in a set of objects
        else:
            items = self.draw(depth + 1, False)
        return out | {"items": items} | ({"x-kubernetes-list-type": kind} if kind else {})

    def draw(self, depth: int, correlated: bool) -> Json:
        """`correlated`: the value has an old one in updates."""
        shape = self.dice.random() + depth * 0.12
        if shape < 0.35:
            out = self.struct(depth, correlated)
        elif shape < 0.55:
            out = self.array(depth, correlated)
        elif shape < 0.65:
            out = {"type": "object", "additionalProperties": self.draw(depth + 1, correlated)} | self.maybe(0.85, {"maxProperties": 4})
            out |= self.maybe(0.15, {"x-kubernetes-map-type": "atomic"}) | self.maybe(0.1, {"minProperties": 1})
        elif shape < 0.68:
            out = {"x-kubernetes-preserve-unknown-fields": True}
        else:
            out = self.scalar()
        out |= self.maybe(0.1, {"nullable": True})
        if self.dice.random() < 0.15 and not any("x-kubernetes-validations" in node for node in nodes_of(out)):
            out["default"] = Values(self.dice).draw(out | {"nullable": False})
        else:
            self.add_rule(out, correlated)
        return out

    def condition(self, schema: Json, value: str) -> str:
        return re.sub(r"\bV\b", value, self.dice.choice(CONDITIONS[cel_type(schema)]))

    def add_rule(self, schema: Json, correlated: bool, chance: float = 0.2) -> None:
        dice = self.dice
        if dice.random() > chance or not is_typed(schema):
            return
        rule: Json = {"rule": self.condition(schema, "self")}
        if fields := [name for name, below in schema.get("properties", {}).items() if is_typed(below)]:
            name = dice.choice(fields)
            field = f"self.{identifier(name)}"
            condition = self.condition(schema["properties"][name], field)
            rule = {"rule": dice.choice([f"!has({field}) || ({condition})"] * 4 + [condition, f"has({field})"])} | self.maybe(0.3, {"fieldPath": f"['{name}']"})
        if correlated and dice.random() < 0.25:
            rule = dice.choice([{"rule": "self == oldSelf"}, {"rule": f"oldSelf.hasValue() || ({rule['rule']})", "optionalOldSelf": True}])
        rule |= self.maybe(0.4, {"message": " is not allowed "}) | self.maybe(0.2, {"messageExpression": dice.choice(["'not ' + 'so'", "''", "'n' + ['a'][1]"])})
        rule |= self.maybe(0.2, {"reason": dice.choice(["FieldValueForbidden", "FieldValueRequired", "FieldValueDuplicate", "FieldValueInvalid"])})
        schema.setdefault("x-kubernetes-validations", []).append(rule)

    def definition(self, group: str) -> Json:
        root: Json = {"type": "object", "properties": {"spec": self.struct(-1, True), "status": self.struct(1, True)}}
        root["properties"]["spec"].pop("x-kubernetes-embedded-resource", None)
        root |= self.maybe(0.1, {"x-kubernetes-preserve-unknown-fields": True})
        root |= self.maybe(0.15, {"x-kubernetes-validations": [{"rule": "self.kind == 'Thing' && !self.metadata.name.endsWith('3')"}]})
        self.add_rule(root["properties"]["spec"], True, 0.5)
        version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": root}} | self.maybe(0.6, {"subresources": {"status": {}}})
        return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": f"things.{group}"},
                "spec": {"group": group, "scope": "Namespaced", "names": {"plural": "things", "kind": "Thing"}, "versions": [version]}}

    def stricter(self, definition: Json) -> Json:
        """Returns a definition under which some stored objects are invalid."""
        out = copy.deepcopy(definition)
        for node in list(nodes_of(schema_of(out)))[1:]:
            if self.dice.random() < 0.3 and not any("default" in n for n in nodes_of(node)):
                limits: Json = {"string": {"maxLength": 2}, "integer": {"maximum": 4}, "array": {"maxItems": 1}, "map": {"maxProperties": 1},
                                "object": {"required": list(node.get("properties", {}))}}
                node |= self.maybe(0.6, limits.get(cel_type(node), {}))
                self.add_rule(node, False, 0.5)
        return out

    def broken(self, definition: Json) -> Json:
        """Returns a copy with a change that may be invalid."""
        out = copy.deepcopy(definition)
        if self.dice.random() < 0.75:
            self.dice.choice(list(nodes_of(schema_of(out)))).update(copy.deepcopy(self.dice.choice(KEYWORD_FAULTS)))
            if self.dice.random() < 0.2:
                out["spec"]["versions"].append(definition["spec"]["versions"][0] | {"name": "v2", "storage": False})
            return out
        path, value = self.dice.choice(FIELD_FAULTS)
        *parents, last = path.split(".")
        at: Any = out
        for key in parents:
            at = at[int(key) if key.isdigit() else key]
        at[last] = value
        return out


def schema_of(definition: Json) -> Json:
    return definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
