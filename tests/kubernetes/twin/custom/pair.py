"""Sends each request to all servers, and compares their responses."""
import collections
import json
import re
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from tests.kubernetes.twin.api import Api, Broken, Json
from tests.kubernetes.twin.custom.faults import fault_of_definition, fault_of_object

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
# Details whose wording is Kubus' own, or changed after Kubernetes 1.34. Their fields and reasons are compared.
OWN_WORDING = re.compile(r"must consist of|compilation failed|valid regular expression|fields are allowed at the root|OpenAPIV3Schema '|must be true or undefined"
                         r"|must be a string|^\S*metadata: Invalid value|segment\[|evaluating rule|call arguments did not match|must result in valid metadata|must be of type (int32|int64|double|integer|number):")
# Causes that aren't compared, though the refusal is: 1.36 checks the range of integers; one repeats another cause; a rule without a type is an internal error there.
NOT_COMPARED = re.compile(r"Checked value must be of type|in order to use defaults|rules need a schema with a type|failed to construct type information"
                          r"|failed to convert to declType")


def detail_of(message: str) -> str:
    """Removes the invalid value, which the versions of Kubernetes show in different ways."""
    if found := re.match(r"(Invalid|Duplicate|Unsupported) value(: |$)", message):
        message = message[found.end():]
        try:
            end = json.JSONDecoder().raw_decode(message)[1]
            message = message[end + 2:] if message[end:end + 2] in ("", ": ") else message
        except ValueError:
            message = re.sub(r"^.*…(: |$)", "", message)
    return "" if OWN_WORDING.search(message) else re.sub(r'^("?)\.', r"\1", message)


def unescaped(fields: Json) -> Json:
    """Go escapes <, > and & in the steps of managedFields."""
    return {re.sub(r"\\u00(3c|3e|26)", lambda m: chr(int(m[1], 16)), step): unescaped(below) for step, below in fields.items()}


def essence(status: int, body: Json) -> Json:
    """Returns what must be equal in both responses."""
    if status >= 300:
        causes = [c for c in body.get("details", {}).get("causes", []) if not NOT_COMPARED.search(f"{c.get('field')}: {c['message']}")]
        if status == 409:  # Kubernetes lists the conflicts in its own words
            return {"status": status, "causes": sorted({c["field"] for c in causes})}
        # A fault in a schema has different consequences for its defaults and rules.
        fields = [c.get("field", "") for c in body.get("details", {}).get("causes", []) if "openAPIV3Schema" in c.get("field", "")]
        for consequence in (r"\.default", r"\.default|x-kubernetes-validations\["):
            if any(not re.search(consequence, name) for name in fields):
                causes = [c for c in causes if not re.search(consequence, c.get("field", ""))]
        unknown = sorted(re.findall(r'unknown field "([^"]*)"', body["message"])) if status == 400 else []
        return {"status": status, "unknown": unknown, "nulls": 'Invalid value: "null"' in body["message"],
                "causes": sorted({f"{c.get('field')}: {c.get('reason')}: {detail_of(c['message'])}" for c in causes})}
    meta = body["metadata"]
    if body["kind"] == "CustomResourceDefinition":
        return {"status": status, "spec": body["spec"], "generation": meta.get("generation")}
    owners = {f"{m['manager']} {m['operation']} {m.get('subresource', '')}": unescaped(m["fieldsV1"]) for m in meta.get("managedFields", [])}
    return {"status": status, "object": body | {"metadata": {"generation": meta["generation"]}}, "owners": owners}


def first_difference(ours: Any, theirs: Any, path: str = "") -> str:
    if isinstance(ours, dict) and isinstance(theirs, dict):
        key = next(k for k in (*ours, *theirs) if ours.get(k, ...) != theirs.get(k, ...))
        return first_difference(ours.get(key, "(absent)"), theirs.get(key, "(absent)"), f"{path}.{key}")
    if path == ".causes":
        ours, theirs = [c for c in ours if c not in theirs], [c for c in theirs if c not in ours]
    return f"{path}: Kubus {json.dumps(ours)[:400]}, Kubernetes {json.dumps(theirs)[:400]}"


class Listed(Exception):
    """The servers disagree for a known reason."""


class Differs(Exception):
    """The servers disagree, so that later requests would mean nothing."""


@dataclass
class Pair:
    """The first server is Kubus. There may be no second."""
    servers: list[Api]
    log: list[Json] = field(default_factory=list)
    counts: collections.Counter[str] = field(default_factory=collections.Counter)

    def send(self, method: str, path: str, body: Json | None = None, media: str = "object") -> tuple[int, Json]:
        """Returns the response of Kubus. A PUT replaces the present version."""
        responses = []
        for api in self.servers:
            for _ in range(20):  # Kubernetes responds with 503 while it replaces the handler of a kind
                status, text = self.put(api, path, body) if method == "PUT" and body else api.call(method, path, body, media)
                if status != 503 or api is self.servers[0]:
                    break
                time.sleep(0.1)
            responses.append((status, json.loads(text)))
        self.log.append({"method": method, "path": path, "body": body, "responses": [r[1] for r in responses]})
        self.counts[f"{'definitions' if path.startswith(DEFINITIONS) else 'objects'} {'accepted' if responses[0][0] < 300 else 'refused'}"] += 1
        ours, theirs = essence(*responses[0]), essence(*responses[-1])
        if ours != theirs:
            if situation := self.known_fault(ours, theirs, path, body or {}):
                raise Listed(situation)
            said = [r[1]["message"][:300] for r in responses if r[0] >= 300 and ours["status"] != theirs["status"]]
            raise Differs(" ".join([method, path, first_difference(ours, theirs), *said]))
        return responses[0]

    def known_fault(self, ours: Json, theirs: Json, path: str, body: Json) -> str:
        """Returns the name of a fault of Kubernetes that explains a difference, or ""."""
        if path.startswith(DEFINITIONS):
            return fault_of_definition(ours, theirs)
        if "force=" in path and (theirs.get("nulls") or re.search(r"Kubus (\{\}|\[\]), Kubernetes null$", first_difference(ours, theirs))):
            return "Kubernetes turns what an apply empties into null"
        accepted = [entry["responses"][0] for entry in self.log[:-1] if "dryRun" not in entry["path"]]
        versions = [found for found in accepted if found["kind"] == "CustomResourceDefinition"][-1]["spec"]["versions"]
        schema = next(version["schema"]["openAPIV3Schema"] for version in versions if version["name"] == path.split("/")[3])
        stored = [found for found in accepted if found["metadata"].get("name", "") == body.get("metadata", {}).get("name")]
        return fault_of_object(ours, theirs, schema, [body, *stored[-1:]])

    @staticmethod
    def put(api: Api, path: str, body: Json) -> tuple[int, bytes]:
        while True:  # Kubernetes' controllers write the status of definitions meanwhile
            version = api.must("GET", path.split("?")[0])["metadata"]["resourceVersion"]
            status, text = api.call("PUT", path, body | {"metadata": body["metadata"] | {"resourceVersion": version}})
            if status != 409:
                return status, text

    def wait_for(self, path: str, done: Callable[[Json], bool] = lambda _: True) -> None:
        deadline = time.monotonic() + 120
        for api in self.servers:
            while (response := api.call("GET", path))[0] != 200 or not done(json.loads(response[1])):
                if time.monotonic() > deadline:
                    raise Broken(f"GET {path}: still {response[0]} {response[1][:300]!r}")
                time.sleep(0.1)
