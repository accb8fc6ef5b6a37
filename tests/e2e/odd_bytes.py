#!/usr/bin/env python3
"""Whatever the API accepts, everything can read: sends seeded requests with odd bytes in headers, parameters, names and fields.

Every answer must be UTF-8 JSON and no error of the server. Each accepted write is read back in a list, a table, a watch and the history.

usage: odd_bytes.py write KUBUS SEED REQUESTS      the cluster is that of $KUBUS_STATE
       odd_bytes.py read KUBUS [FILE]              reads everything again; with FILE, from that export
"""
import collections
import copy
import http.client
import json
import os
import random
import re
import ssl
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NoReturn

Json = dict[str, Any]
TESTS = Path(__file__).resolve().parent.parent
STATE = Path(os.environ["KUBUS_STATE"])
NAMESPACE = "golden"  # that of the samples
# These would make the cluster call or start other programs.
EXCLUDED = {"APIService", "AdmissionSubscriber", "MutatingWebhookConfiguration", "Queue", "Subscription", "ValidatingWebhookConfiguration"}
OPEN = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
DEFINITION = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "oddities.odd.test"},
              "spec": {"group": "odd.test", "scope": "Namespaced", "names": {"kind": "Oddity", "plural": "oddities"},
                       "versions": [{"name": "v1", "served": True, "storage": True, "subresources": {"status": {}},
                                     "additionalPrinterColumns": [{"name": "Text", "type": "string", "jsonPath": ".spec.text"}],
                                     "schema": {"openAPIV3Schema": OPEN}}]}}
ODDITY = {"apiVersion": "odd.test/v1", "kind": "Oddity", "metadata": {}, "spec": {"text": "a", "map": {"key": "value"}, "list": ["item"]}}

# U+DC80 to U+DCFF stand for bytes that aren't UTF-8: Latin-1, a cut character, an overlong form, a surrogate, a number beyond Unicode.
NOT_UTF8 = [b.decode(errors="surrogateescape") for b in (b"\xe9", b"\xff", b"\x80", b"\xe2\x82", b"\xc0\xaf", b"\xed\xa0\x80", b"\xf4\x90\x80\x80")]
UNUSUAL = ["\0", "\n", "\r", "\t", "\x1b[2J", "\x7f", "\x85", "\u2028", "\ufeff", "\uffff", "é", "€", "😀", *" \"'\\/%.,:=#>{[", "..", "%00"]
LIMITS = [58, 63, 64, 128, 200, 253, 256, 512, 1024, 4096]  # where texts are cut
HEADERS = ["User-Agent"] * 4 + ["Impersonate-User", "Impersonate-Group", "Impersonate-Uid", "Impersonate-Extra-Key", "Kubectl-Session",
                                "Kubectl-Command", "Audit-Id", "X-Forwarded-For", "Accept", "Accept-Encoding", "Content-Type"]
PARAMETERS = ["fieldManager"] * 4 + ["fieldValidation", "dryRun", "force", "pretty", "timeout", "labelSelector", "fieldSelector",
                                     "propagationPolicy", "gracePeriodSeconds", "resourceVersion", "continue"]
PATCHES = {"apply": "apply-patch+yaml", "merge": "merge-patch+json", "strategic": "strategic-merge-patch+json", "json": "json-patch+json",
           "status": "merge-patch+json"}


def fail(message: str) -> NoReturn:
    sys.exit(f"FAILED: {message}")


def raw(text: str) -> bytes:
    return text.encode(errors="surrogateescape")


def quote(text: str) -> str:
    return urllib.parse.quote(raw(text), safe="")


def parse(data: bytes, source: str) -> Any:
    try:
        return json.loads(data.decode())
    except ValueError as error:
        fail(f"{source} is not JSON in UTF-8: {error}: {data[:400]!r}")


@dataclass
class Request:
    method: str
    path: str
    parameters: dict[str, str] = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""

    def __str__(self) -> str:
        return f"{self.method} {self.path} {self.parameters!a} {self.headers!a} {self.body[:3000]!r}"


class Api:
    def __init__(self) -> None:
        self.tls = ssl.create_default_context(cafile=STATE / "pki/ca.crt")
        self.tls.load_cert_chain(STATE / "pki/admin.crt", STATE / "pki/admin.key")
        self.server = re.findall(r"server: \"?https://([^\"\s]+)", (STATE / "kubeconfig").read_text())[0]
        self.connection = self.connect()

    def connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self.server, context=self.tls, timeout=60)

    @staticmethod
    def start(connection: http.client.HTTPSConnection, request: Request) -> http.client.HTTPResponse:
        query = "&".join(f"{name}={quote(value)}" for name, value in request.parameters.items())
        headers: dict[str, Any] = {name: raw(re.sub("[\r\n]", "", value)) for name, value in request.headers.items()}
        connection.request(request.method, f"{request.path}?{query}", request.body, headers)
        return connection.getresponse()

    def send(self, request: Request) -> tuple[int, Any]:
        response = self.start(self.connection, request)
        data = response.read()
        # Kubernetes too answers 500 to an apply that doesn't fit the schema.
        if response.status >= 500 and b"failed to create typed patch object" not in data:
            fail(f"{request}: {response.status} {data[:400]!r}")
        is_json = response.getheader("Content-Type", "").startswith("application/json")
        return response.status, parse(data, f"the answer to {request}") if is_json else data

    def get(self, path: str, accept: str = "application/json", **parameters: str) -> Any:
        status, answer = self.send(Request("GET", path, parameters, {"Accept": accept}))
        if status != 200:
            fail(f"GET {path} {parameters!a}: {status} {answer!a}")
        return answer

    def create(self, path: str, value: Json) -> None:
        status, answer = self.send(Request("POST", path, {}, {"Content-Type": "application/json"}, json.dumps(value).encode()))
        if status not in (201, 409):
            fail(f"POST {path}: {status} {answer}")

    def watch(self, path: str, after: int, until: int) -> None:
        """Reads a watch up to the event with that revision."""
        connection = self.connect()
        response = self.start(connection, Request("GET", path, {"watch": "true", "resourceVersion": str(after), "timeoutSeconds": "30"}))
        for line in response:
            event = parse(line, f"the watch of {path}")
            if event.get("type") not in ("ADDED", "MODIFIED", "DELETED"):
                fail(f"the watch of {path} sent {event!a}")
            if int(event["object"]["metadata"]["resourceVersion"]) == until:
                return connection.close()
        fail(f"the watch of {path} lacks revision {until}")

    def resources(self, version: str) -> list[Json]:
        return [r for r in self.get(base_of(version))["resources"] if "/" not in r["name"] and "watch" in r["verbs"]]


def base_of(version: str) -> str:
    return f"/apis/{version}" if "/" in version else f"/api/{version}"


@dataclass
class Kind:
    sample: Json
    path: str
    resource: str
    names: list[str] = field(default_factory=list)


def kinds_of(api: Api) -> list[Kind]:
    samples = [json.loads(line)["object"] for line in open(TESTS / "kubernetes/oracle/data/objects.jsonl")]
    samples += [json.loads(line) for line in open(TESTS / "components/undo/objects.jsonl")]
    # Kinds with free names or free fields have most to get wrong.
    samples += [ODDITY, *(s for s in samples if s["kind"] in ("ClusterRole", "ControllerRevision", "Event", "Pod"))] * 3
    kinds = []
    for sample in (s for s in samples if s["kind"] not in EXCLUDED):
        version = sample["apiVersion"]
        resource = next(r for r in api.resources(version) if r["kind"] == sample["kind"])
        namespace = NAMESPACE if resource["namespaced"] else ""
        path = "/".join([base_of(version), *(["namespaces", namespace] if namespace else []), resource["name"]])
        sample.pop("status", None)  # the controllers would probe a Node's address
        kinds.append(Kind(sample, path, resource["name"]))
    return kinds


def places(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yields each text's container and key."""
    for key, item in list(value.items() if isinstance(value, dict) else enumerate(value)):
        if isinstance(item, str):
            yield value, key
        elif isinstance(item, (dict, list)):
            yield from places(item)


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.seed = seed
        self.count = 0

    def odd(self, usual: str = "a") -> str:
        r = self.random
        if r.random() < 0.3:
            return "a" * (r.choice(LIMITS) - r.randint(1, 3)) + r.choice("é€😀") * r.randint(1, 3)
        at = r.randint(0, len(usual))
        return usual[:at] + r.choice(r.choice([NOT_UTF8, UNUSUAL, UNUSUAL])) + usual[at:]

    def nested(self) -> Any:
        value: Any = self.odd()
        for _ in range(self.random.choice([30, 64, 127, 190, 197, 198, 199, 200])):
            value = {"a": value}
        return value

    def spoil_object(self, value: Json) -> None:
        r = self.random
        meta = value["metadata"]
        holder, key = r.choice(list(places(value)))
        way = r.choice(["text"] * 4 + ["key", "generateName", "metadata", "metadata", "nested"])
        if way == "text":
            holder[key] = self.odd(holder[key])
        elif way == "key" and isinstance(holder, dict):
            holder[self.odd(key)] = holder[key]
        elif way == "generateName":
            meta["generateName"] = self.odd(meta.pop("name", "a"))
        elif way == "nested":
            value["data" if "revision" in value else "spec"] = self.nested()
        else:
            text = self.odd()
            meta.update(r.choice([
                {"annotations": {"a": text}}, {"labels": {"a": text}}, {"annotations": {text: "a"}}, {"finalizers": [f"odd.test/{text}"]},
                {"uid": text}, {"selfLink": text}, {"namespace": text},
                {"ownerReferences": [{"apiVersion": "v1", "kind": text, "name": self.odd(), "uid": self.odd()}]},
                {"managedFields": [{"manager": text, "operation": "Update", "apiVersion": value["apiVersion"], "fieldsType": "FieldsV1",
                                    "fieldsV1": {f"f:{self.odd()}": {}}}]}]))

    def encode(self, value: Any) -> bytes:
        """As raw bytes, or with escapes, which give lone surrogates. YAML reads both."""
        return raw(json.dumps(value, ensure_ascii=self.random.random() < 0.5))

    def request(self, kind: Kind) -> Request:
        r = self.random
        self.count += 1
        verb = r.choice(["create", "create", "apply", *(["update", "delete", *PATCHES] if kind.names else [])])
        is_new = verb == "create" or not kind.names or (verb == "apply" and r.random() < 0.5)
        name = f"odd-{self.seed}-{self.count}" if is_new else r.choice(kind.names)
        spoiled = r.sample(["header", "parameter", "name", "object", "object"], r.choice([1, 1, 2]))
        if "name" in spoiled and is_new:
            name = self.odd(name)
        value = copy.deepcopy(kind.sample)
        value["metadata"]["name"] = name
        if verb == "status":
            value["status"] = {"message": "a", "conditions": [{"type": "Odd", "status": "True", "reason": "Odd", "message": "a"}]}
        if "object" in spoiled:
            self.spoil_object(value)
        if verb == "apply" and r.random() < 0.5:
            value["metadata"].pop("name", None)  # the path has it
        body: Any = value
        if verb == "json":
            body = [{"op": "add", "path": f"/{key}", "value": part} for key, part in value.items() if key != "metadata"]
        elif verb == "delete":
            body = {"preconditions": {"uid": self.odd()}} if "object" in spoiled else {}
        media = PATCHES.get(verb) or r.choice(["json", "json", "yaml"])
        request = Request({"create": "POST", "update": "PUT", "delete": "DELETE"}.get(verb, "PATCH"), kind.path,
                          {"fieldManager": "odd", "force": "true"} if verb == "apply" else {},
                          {"Content-Type": f"application/{media}"}, self.encode(body))
        if verb != "create":
            request.path += f"/{quote(name)}" + ("/status" if verb == "status" else "")
        if "header" in spoiled:
            header = r.choice(HEADERS)
            if header.startswith("Impersonate"):
                request.headers |= {"Impersonate-User": "ann", "Impersonate-Group": "system:masters"}
            request.headers[header] = self.odd(request.headers.get(header, "a"))
        if "parameter" in spoiled:
            request.parameters[r.choice(PARAMETERS)] = self.odd()
        return request


def read_back(api: Api, kind: Kind, name: str, revision: int) -> None:
    """Reads the version that a write has returned. Controllers may have changed or deleted the object since."""
    listed = api.get(kind.path, resourceVersion=str(revision), resourceVersionMatch="Exact")["items"]
    if not any(item["metadata"]["name"] == name for item in listed):
        fail(f"the list of {kind.path} at revision {revision} lacks {name!a}")
    api.get(kind.path, "application/json;as=Table;g=meta.k8s.io;v=v1")
    # The history takes no names with control characters, so it is read by revision.
    events = api.get("/history/v1/events", kind=kind.resource, since=str(revision - 1), until=str(revision), objects="true")
    if not any(parse(line, "the history").get("name") == name for line in events.split(b"\n") if line):
        fail(f"the history lacks revision {revision} of {kind.resource} {name!a}: {events[:400]!r}")


def write(seed: int, requests: int) -> None:
    api, generator = Api(), Generator(seed)
    api.create("/api/v1/namespaces", {"metadata": {"name": NAMESPACE}})
    api.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", DEFINITION)
    subprocess.run([sys.argv[2], "wait", "crd/oddities.odd.test", "--for", "condition=Established"], check=True, stdout=subprocess.DEVNULL)
    kinds = kinds_of(api)
    start = int(api.get("/api/v1/namespaces")["metadata"]["resourceVersion"])
    newest: dict[str, int] = {}
    statuses: collections.Counter[int] = collections.Counter()
    for _ in range(requests):
        kind = generator.random.choice(kinds)
        request = generator.request(kind)
        status, answer = api.send(request)
        statuses[status] += 1
        if status >= 300 or request.method == "DELETE" or not isinstance(answer, dict):
            continue
        meta = answer["metadata"]
        if "deletionTimestamp" in meta:  # the write may have removed it
            continue
        if meta["name"] not in kind.names:
            kind.names.append(meta["name"])
        try:
            read_back(api, kind, meta["name"], int(meta["resourceVersion"]))
        except SystemExit as failure:
            sys.exit(f"{failure}\nafter {request}")
        newest[kind.path] = max(newest.get(kind.path, 0), int(meta["resourceVersion"]))
    for path, revision in newest.items():
        api.watch(path, start, revision)
    print(f"seed {seed}: answers {dict(sorted(statuses.items()))}, writes to {len(newest)} kinds")
    if statuses[200] + statuses[201] < requests / 10:
        fail("too few writes were accepted to test anything")


def read(source: list[str]) -> None:
    """Lists each kind over the bus, as components do, and reads the history."""
    def run(*words: str) -> bytes:
        done = subprocess.run([sys.argv[2], *words, *source], capture_output=True)
        if done.returncode != 0:
            fail(f"kubus {' '.join(words):.100}: {done.stderr[:400]!r}")
        return done.stdout

    api = Api()
    versions = ["v1", *(group["preferredVersion"]["groupVersion"] for group in api.get("/apis")["groups"])]
    words = sorted({resource["name"] for version in versions for resource in api.resources(version)})
    run("get", ",".join(words), "-A", "-o", "json").decode()
    run("get", ",".join(words), "-A").decode()
    run("events", "-A", "--routine").decode()
    for form in ("json", "cloudevents"):
        for line in run("events", "-A", "-o", form).split(b"\n")[:-1]:
            parse(line, f"`kubus events -o {form}`")
    if not source:
        for route in ("overview", "timeline", "diagnosis"):
            api.get(f"/history/v1/{route}")
        run("audit", "--refused").decode()


if sys.argv[1] == "write":
    write(int(sys.argv[3]), int(sys.argv[4]))
else:
    read(["--file", sys.argv[3]] if sys.argv[3:] else [])
