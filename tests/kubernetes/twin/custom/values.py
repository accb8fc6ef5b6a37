"""Draws values for a schema: mostly valid ones, with faults at a given rate."""
import copy
import math
import random
import re
import string
from collections.abc import Iterator
from typing import Any

from tests.kubernetes.twin.api import Json

# For each format: valid texts, then texts near the border.
FORMATS = {
    "date-time": (["2026-01-02T03:04:05Z", "2031-12-31T23:59:59.5+02:00"], ["2026-02-30T00:00:00Z", "2026-01-02 03:04:05Z", "2026-01-02T24:00:00Z"]),
    "date": (["2026-01-02", "2024-02-29"], ["2026-02-29", "26-1-2"]),
    "duration": (["90s", "1h30m", "1.5h"], ["5", "soon", "1y"]),
    "byte": (["YQ==", "YWJj"], ["YQ", "", "a b="]),
    "uri": (["https://example.com/a?b", "/path", "mailto:a@b"], ["example.com", "http://a b/", "http://a:x/", "/%zz", "//a", "a:"]),
    "email": (["a@example.com", "A B <a@b>"], ["a", "a@", "a b@c", "a..b@c", "<a@b>"]),
    "hostname": (["example.com", "web"], ["a-b", "ab-c", "-a.com", "a.b", "a.b.c1", "a_b.com"]),
    "ipv4": (["10.0.0.1"], ["010.0.0.1", "10.0.0", "256.0.0.1", "::1", "::ffff:1.2.3.4"]),
    "ipv6": (["fd00::1", "::"], ["10.0.0.1", "fd00:::1", "fe80::1%a"]),
    "cidr": (["10.0.0.0/8", "fd00::/64"], ["10.0.0.1", "10.0.0.0/33", "010.0.0.0/08"]),
    "mac": (["01:23:45:67:89:ab", "0123.4567.89ab"], ["01-23-45-67-89-ab", "01:23:45:67:89", "01:23-45:67:89:ab"]),
    "uuid": (["123e4567-e89b-12d3-a456-426614174000"], ["123e4567e89b12d3a456426614174000", "123e4567"]),
    "uuid4": (["123e4567-e89b-42d3-a456-426614174000"], ["123e4567-e89b-42d3-c456-426614174000"]),
    "isbn": (["0321751043", "978-0321751041"], ["0321751044", "978-0321751042"]),
    "creditcard": (["4111 1111 1111 1111"], ["4111 1111 1111 1112"]),
    "ssn": (["123-45-6789"], ["123456789", "123 45 6789"]),
    "hexcolor": (["#fff", "a0b1c2"], ["#ffff"]),
    "rgbcolor": (["rgb(0, 128,255)"], ["rgb(256,0,0)", "rgb(01,0,0)"]),
    "bsonobjectid": (["507f1f77bcf86cd799439011"], ["507f"]),
}
WORDS = ["a", "b", "web", "db-1", "Abc", "", "äöü", "a.b", "x" * 9, "50%", "10"]
ANYTHING: list[Any] = [None, 1, -3, 1.5, True, "text", {}, {"k": 1}, {"k": {"deep": [1, {"n": None}]}}]
CLASSES = {"CATEGORY_DIGIT": "0123456789", "CATEGORY_WORD": "abc019_", "CATEGORY_SPACE": " ", "CATEGORY_NOT_SPACE": "abc", "CATEGORY_NOT_DIGIT": "abc"}


def text_of(tree: Any, dice: random.Random) -> str:
    """Returns a text that matches a parsed regular expression."""
    out = ""
    for operator, argument in tree:
        name = str(operator)
        if name == "LITERAL":
            out += chr(argument)
        elif name in ("ANY", "NOT_LITERAL"):
            out += "b" if argument == ord("a") else "a"
        elif name == "IN":
            letters = "".join(chr(a) if str(o) == "LITERAL" else CLASSES.get(str(a), "") if str(o) != "RANGE" else "".join(map(chr, range(a[0], min(a[1], 126) + 1)))
                              for o, a in argument)
            out += dice.choice([c for c in string.ascii_letters + "-" if c not in letters] if str(argument[0][0]) == "NEGATE" else letters or "a")
        elif name == "BRANCH":
            out += text_of(dice.choice(argument[1]), dice)
        elif name == "SUBPATTERN":
            out += text_of(argument[3], dice)
        elif name in ("MAX_REPEAT", "MIN_REPEAT"):
            out += "".join(text_of(argument[2], dice) for _ in range(dice.randint(argument[0], min(argument[1], argument[0] + 2))))
    return out


def matching(pattern: str, dice: random.Random) -> str:
    # Python knows neither POSIX classes nor flags after the start.
    for name, letters in (("alnum", "a-z0-9"), ("alpha", "a-z"), ("digit", "0-9"), ("word", "a-z"), ("xdigit", "0-9a-f")):
        pattern = pattern.replace(f"[:{name}:]", letters)
    try:
        return text_of(vars(re)["_parser"].parse(pattern.replace("(?i)", "")), dice)
    except re.error:
        return "a"


class Values:
    def __init__(self, dice: random.Random, faults: float = 0, fullness: float = 0.7, budget: int = 150) -> None:
        """`fullness`: the chance of an optional field, until `budget` values are drawn."""
        self.dice, self.faults, self.fullness, self.budget = dice, faults, fullness, budget

    def fault(self) -> bool:
        return self.dice.random() < self.faults

    def draw(self, schema: Json) -> Any:
        self.budget -= 1
        kind = schema.get("type", "")
        if schema.get("x-kubernetes-int-or-string"):
            kind = self.dice.choice(["integer", "string"])
        if schema.get("nullable") and self.dice.random() < 0.2:
            return None
        if not kind or self.fault():
            return copy.deepcopy(self.dice.choice(ANYTHING))
        if "enum" in schema and not self.fault():
            return copy.deepcopy(self.dice.choice(schema["enum"]))
        return getattr(self, kind)(schema)

    def count(self, schema: Json, of: str) -> int:
        least = schema.get(f"min{of}", 0)
        if self.fault():
            return self.dice.choice([max(least - 1, 0), min(schema.get(f"max{of}", 3), 8) + 1])
        return self.dice.randint(least, max(least, min(schema.get(f"max{of}", 3), 3 if self.budget > 0 else 0)))

    def boolean(self, _: Json) -> bool:
        return self.dice.random() < 0.5

    def integer(self, schema: Json) -> int:
        least = math.ceil(schema["minimum"] if "minimum" in schema else min(0, schema.get("maximum", 0)))
        most = int(min(schema.get("maximum", least + 9), least + 9))
        if self.fault():
            return self.dice.choice([least - 1, most + 1])
        return self.dice.randint(least, max(least, most))

    def number(self, schema: Json) -> float:
        return self.integer(schema) + self.dice.choice([0, 0, 0.5, 0.25])

    def string(self, schema: Json) -> str:
        if schema.get("format") in FORMATS:
            valid, border = FORMATS[schema["format"]]
            return self.dice.choice(border if self.dice.random() < 4 * self.faults else valid)
        if self.fault():
            return self.dice.choice(WORDS)
        if any("isURL(self)" in rule["rule"] for rule in schema.get("x-kubernetes-validations", [])):
            return "https://example.com"
        text = matching(schema["pattern"], self.dice) if "pattern" in schema else self.dice.choice(WORDS)
        return text.ljust(schema.get("minLength", 0), "a")[:schema.get("maxLength")]

    def array(self, schema: Json) -> list[Any]:
        items = [self.draw(schema["items"]) for _ in range(self.count(schema, "Items"))]
        if schema.get("x-kubernetes-list-type", "atomic") == "atomic":
            return items
        keys = schema.get("x-kubernetes-list-map-keys")
        unique = list({repr([i.get(k) for k in keys] if keys and isinstance(i, dict) else i): i for i in items}.values())
        return unique + copy.deepcopy(unique[:1]) if self.fault() else unique

    def object(self, schema: Json) -> Json:
        required = schema.get("required", [])
        if alternatives := schema.get("oneOf") or schema.get("anyOf"):
            required = required + self.dice.choice(alternatives).get("required", [])
        out = {name: self.draw(below) for name, below in schema.get("properties", {}).items()
               if (not self.fault() if name in required else self.budget > 0 and self.dice.random() < self.fullness)}
        if isinstance(values := schema.get("additionalProperties"), dict):
            out |= {key: self.draw(values) for key in self.dice.sample(["a", "b", "c", "k1", "k2", "x-y", "z", "y", "w"], self.count(schema, "Properties"))}
        elif self.fault() or (schema.get("x-kubernetes-preserve-unknown-fields") and self.budget > 0):
            out[self.dice.choice(["extra", "more"])] = copy.deepcopy(self.dice.choice(ANYTHING))
        if schema.get("x-kubernetes-embedded-resource"):
            out |= {"apiVersion": "a/b/c" if self.fault() else "v1", "kind": "" if self.fault() else "Pod"}
            out["metadata"] = {"name": "a/b" if self.fault() else "inner", "labels": {"app": "web"}} | ({"odd": 1} if self.fault() else {})
        return out

    def changed(self, schema: Json, value: Any) -> Any:
        """Returns a copy in which some part is drawn again."""
        if self.dice.random() < 0.1 or not value or not isinstance(value, (dict, list)):
            return self.draw(schema)
        out = copy.copy(value)
        if isinstance(out, list):
            at = self.dice.randrange(len(out))
            out[at] = self.changed(schema.get("items", {}), out[at])
            return out[::-1] if self.dice.random() < 0.2 else out
        key = self.dice.choice(sorted({*out, *schema.get("properties", {})}))
        below = schema.get("properties", {}).get(key, schema.get("additionalProperties"))
        out[key] = self.changed(below if isinstance(below, dict) else {}, out.get(key))
        if self.dice.random() < 0.1:
            del out[key]
        return out


def nodes_of(schema: Json) -> Iterator[Json]:
    """Yields a schema and those below it, outside junctors."""
    yield schema
    for below in (*schema.get("properties", {}).values(), schema.get("items"), schema.get("additionalProperties")):
        if isinstance(below, dict):
            yield from nodes_of(below)
