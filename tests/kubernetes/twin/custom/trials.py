"""The requests for a generated definition, and for a published one."""
import random
import re
from typing import Any

from tests.kubernetes.twin.api import Json
from tests.kubernetes.twin.custom.definitions import Schemas, schema_of
from tests.kubernetes.twin.custom.pair import DEFINITIONS, Differs, Pair
from tests.kubernetes.twin.custom.values import Values

BROKEN_DEFINITIONS, CREATES, CHANGES = 6, 10, 14
DRAWS, REPAIRS = 60, 8


def content(found: Json) -> Json:
    return {key: value for key, value in found.items() if key not in ("apiVersion", "kind", "metadata")}


def without_nulls(value: Any, in_lists_only: bool = False) -> Any:
    if isinstance(value, dict):
        return {key: without_nulls(below, in_lists_only) for key, below in value.items() if below is not None or in_lists_only}
    return [without_nulls(item) for item in value if item is not None] if isinstance(value, list) else value


class Generated:
    def __init__(self, pair: Pair, seed: int) -> None:
        self.pair, self.dice = pair, random.Random(seed)
        self.schemas = Schemas(self.dice)
        self.group = f"s{seed}.twin.example.com"
        self.definition = self.schemas.definition(self.group)
        self.path = f"/apis/{self.group}/v1/namespaces/default/things"
        self.stored: dict[str, Json] = {}

    def run(self) -> None:
        for _ in range(BROKEN_DEFINITIONS):
            self.pair.send("POST", f"{DEFINITIONS}?dryRun=All&fieldValidation=Strict", self.schemas.broken(self.definition))
        if self.pair.send("POST", DEFINITIONS, self.definition)[0] != 201:
            return
        try:
            self.pair.wait_for(self.path)
            for number in range(CREATES):
                self.create(f"t{number}")
            if self.stored:
                self.change()
                self.tighten()
                self.change()
        finally:
            for api in self.pair.servers:
                api.must("DELETE", f"{DEFINITIONS}/things.{self.group}")

    def values(self) -> Values:
        return Values(self.dice, faults=self.dice.choice([0, 0, 0.02, 0.1]))

    def write(self, method: str, path: str, name: str, body: Any, media: str = "object") -> None:
        fields = body if isinstance(body, dict) else {}
        if "subresources" in self.definition["spec"]["versions"][0]:
            # Both servers discard the other parts, but faults in them make Kubernetes drop all managedFields.
            written = lambda key: (key == "status") == ("/status" in path)
            rest = self.stored[name] if method == "PUT" else {}
            fields = {key: value for key, value in fields.items() if written(key)} | {key: value for key, value in rest.items() if not written(key)}
        status, found = self.pair.send(method, path, fields | {"apiVersion": f"{self.group}/v1", "kind": "Thing", "metadata": {"name": name}}, media)
        if status < 300:
            self.stored[name] = content(found)

    def create(self, name: str) -> None:
        strict = "?fieldValidation=Strict" if self.dice.random() < 0.3 else ""
        # Kubernetes tracks no owners of an object that is created empty.
        self.write("POST", self.path + strict, name, {"spec": {}} | self.values().object(schema_of(self.definition)))

    def change(self) -> None:
        for _ in range(CHANGES):
            name = self.dice.choice(sorted(self.stored)[:3])
            status = "/status" if "subresources" in self.definition["spec"]["versions"][0] and self.dice.random() < 0.25 else ""
            path, schema = f"{self.path}/{name}{status}", schema_of(self.definition)
            body = self.values().changed(schema, self.stored[name])
            how = self.dice.choice(["put", "put", "merge", "apply", "apply"])
            if how == "put":
                self.write("PUT", f"{path}?fieldManager={self.dice.choice(['twin', 'editor'])}", name, body)
            elif how == "merge":
                self.write("PATCH", path, name, without_nulls(body, in_lists_only=True), "merge")  # Kubernetes drops those, against RFC 7386
            else:
                # Kubus prunes applied nulls like all others; Kubernetes refuses them.
                body = without_nulls(self.dice.choice([body, Values(self.dice, fullness=0.5).object(schema)]))
                self.write("PATCH", f"{path}?fieldManager={self.dice.choice('ab')}&force={self.dice.choice(['true', 'false'])}", name, body, "apply")

    def tighten(self) -> None:
        stricter = self.schemas.stricter(self.definition)
        # The default shows when a server has switched to the new schema.
        schema_of(stricter)["properties"]["stricter"] = {"type": "boolean", "default": True}
        if self.pair.send("PUT", f"{DEFINITIONS}/things.{self.group}", stricter)[0] == 200:
            self.definition = stricter
            self.pair.wait_for(f"{self.path}/{min(self.stored)}", lambda found: "stricter" in found)


def remove(value: Any, field: str) -> None:
    """Removes the field that a cause names, or the nearest one above it that exists."""
    last = None
    for key in re.findall(r"[^.\[\]]+", field):
        step = int(key) if isinstance(value, list) and key.isdigit() else key
        if not (step in range(len(value)) if isinstance(value, list) else isinstance(value, dict) and step in value):
            break
        last, value = (value, step), value[step]
    if last:
        del last[0][last[1]]


def install(pair: Pair, definition: Json) -> None:
    """Installs a definition, and writes objects in each served version until one is accepted."""
    spec = definition["spec"]
    # No webhook runs here.
    status, refusal = pair.send("POST", DEFINITIONS, definition | {"spec": spec | {"conversion": {"strategy": "None"}}})
    if status != 201:
        raise Differs(f"the definition is refused: {refusal['message']}")
    for version in (v for v in spec["versions"] if v["served"]):
        api_version = f"{spec['group']}/{version['name']}"
        path = f"/apis/{api_version}/{'namespaces/default/' if spec['scope'] == 'Namespaced' else ''}{spec['names']['plural']}"
        pair.wait_for(path)
        write_object(pair, path, version["schema"]["openAPIV3Schema"], {"apiVersion": api_version, "kind": spec["names"]["kind"]})


def write_object(pair: Pair, path: str, schema: Json, header: Json) -> None:
    dice = random.Random(path)
    name = header["apiVersion"].split("/")[1]
    # Some definitions allow only one name.
    name = schema.get("properties", {}).get("metadata", {}).get("properties", {}).get("name", {}).get("enum", [name])[0]
    header = header | {"metadata": {"name": name}}
    pair.send("POST", f"{path}?dryRun=All", Values(dice, faults=0.05).object(schema) | header)
    for draw in range(DRAWS):
        body = Values(dice, fullness=0.8 if draw < 3 else dice.choice([0, 0.1, 0.3])).object(schema | {"required": [*schema.get("required", []), "spec"]})
        for _ in range(REPAIRS):
            status, response = pair.send("POST", path, body | header)
            if status == 201:
                pair.send("GET", f"{path}/{name}")
                pair.send("PATCH", f"{path}/{name}?fieldManager=twin&force=true", without_nulls(body | header), "apply")
                return
            fields = {cause.get("field", "") for cause in response.get("details", {}).get("causes", [])} - {"<nil>", "spec"}
            if not fields and not body.get("spec"):
                break
            # A rule of the entire spec often forbids a combination of its fields.
            for field in sorted(fields, reverse=True) or [f"spec.{dice.choice(sorted(body['spec']))}"]:
                remove(body, field)
    raise Differs(f"no generated object is accepted by {path}; the last: {response['message'][:400]}")
