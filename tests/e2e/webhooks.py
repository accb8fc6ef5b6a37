"""The steps of webhooks.sh. Its argument is a folder for files."""
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from tests.e2e.webhook_server import CONFIGURATIONS, Handler, Json, WebhookServer, add_field
from tests.kubernetes.twin.servers import connect

MAPS = "/api/v1/namespaces/default/configmaps"
work = pathlib.Path(sys.argv[1])
api = connect(pathlib.Path(os.environ["KUBUS_STATE"]), work)
server = WebhookServer(work)


def kubus(*words: str) -> str:
    done = subprocess.run([os.environ["KUBUS_BIN"] + "/kubus", *words], capture_output=True, text=True)
    return " ".join((done.stdout + done.stderr).split())


def contains(text: str, *parts: str) -> None:
    assert all(part in text for part in parts), f"not all of {parts} are in: {text}"


def eventually(read: Callable[[], str], *parts: str) -> None:
    deadline = time.monotonic() + 60
    text = read()
    while not all(part in text for part in parts) and time.monotonic() < deadline:
        time.sleep(0.2)
        text = read()
    contains(text, *parts)


def configure(kind: str, name: str, resource: str, handler: Handler, **fields: Any) -> None:
    api.must("POST", f"{CONFIGURATIONS}/{kind}webhookconfigurations", server.configuration(name, resource, handler, **fields))


def refusal(path: str, body: Json) -> Json:
    status, text = api.call("POST", path, body)
    answer: Json = json.loads(text)
    assert status == answer.get("code"), (status, text)
    return answer


def the_history_names_the_webhook() -> None:
    configure("mutating", "owner", "configmaps", lambda r: add_field("/data/owner", r["userInfo"]["username"]), admissionReviewVersions=["v1beta1"],
              matchConditions=[{"name": "named", "expression": "object.metadata.name == 'a'"}])
    assert api.must("POST", MAPS, {"metadata": {"name": "a"}, "data": {"k": "v"}})["data"]["owner"]
    assert "data" not in api.must("POST", MAPS, {"metadata": {"name": "b"}})
    contains(kubus("history", "configmap/a"), 'webhook "owner.example.com" changed data.owner')
    origins = map(json.loads, subprocess.check_output([os.environ["KUBUS_BIN"] + "/kubus", "blame", "configmap/a", "-o", "json"]).splitlines())
    assert {o["path"]: o["mutatedBy"] for o in origins if "mutatedBy" in o} == {"data.owner": 'webhook "owner.example.com"'}


def a_refusal_keeps_its_status() -> None:
    status = {"code": 418, "reason": "Teapot", "message": "no", "details": {"causes": [{"field": "data"}]}}
    configure("validating", "strict", "secrets", lambda r: {"allowed": False, "status": status, "warnings": ["careful"]})
    connection = api.connect(60)
    connection.request("POST", "/api/v1/namespaces/default/secrets", json.dumps({"metadata": {"name": "s"}, "stringData": {"k": "hush"}}),
                       {"Content-Type": "application/json"})
    response = connection.getresponse()
    answer = json.load(response)
    assert (response.status, response.headers["Warning"]) == (418, '299 - "careful"'), (response.status, response.headers)
    assert answer | status | {"message": 'admission webhook "strict.example.com" denied the request: no'} == answer, answer
    assert server.requests[-1][1]["object"]["data"] == {"k": "aHVzaA=="}


def the_certificate_is_checked() -> None:
    config = server.client_config("unknown", lambda r: {"allowed": True})
    configure("validating", "unknown", "limitranges", lambda r: {"allowed": True}, clientConfig={"url": config["url"]})
    answer = refusal("/api/v1/namespaces/default/limitranges", {"metadata": {"name": "l"}, "spec": {"limits": []}})
    contains(answer["message"], 'failed calling webhook "unknown.example.com"', "certificate")


def a_new_namespace_gets_a_reviewed_account() -> None:
    configure("mutating", "accounts", "serviceaccounts", lambda r: add_field("/imagePullSecrets", [{"name": "registry"}]))
    api.must("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
    eventually(lambda: api.call("GET", "/api/v1/namespaces/shop/serviceaccounts/default")[1].decode(), '"registry"')


def convert(request: Json) -> Json:
    version = request["desiredAPIVersion"]
    field = "old" if version.endswith("/v1") else "new"
    objects = [o | {"apiVersion": version, "spec": {field: next(iter(o["spec"].values()))}} for o in request["objects"]]
    return {"result": {"status": "Success"}, "convertedObjects": objects}


def custom_objects_are_converted_for_the_webhook() -> None:
    versions = [{"name": name, "served": True, "storage": name == "v1", "schema": {"openAPIV3Schema": {
        "type": "object", "properties": {"spec": {"type": "object", "properties": {field: {"type": "integer"}}}}}}}
        for name, field in (("v1", "old"), ("v2", "new"))]
    conversion = {"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": server.client_config("convert", convert)}}
    api.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": "widgets.example.com"}, "spec": {
        "group": "example.com", "scope": "Cluster", "names": {"plural": "widgets", "kind": "Widget"}, "versions": versions, "conversion": conversion}})
    for hook, other in (("v2", "v1"), ("v1", "v2")):
        own, theirs = ("new", "old") if hook == "v2" else ("old", "new")
        rule = {"operations": ["CREATE"], "apiGroups": ["example.com"], "apiVersions": [hook], "resources": ["widgets"]}
        configure("mutating", hook, "", lambda r: add_field("/spec", {k: v + 1 for k, v in r["object"]["spec"].items()} | {"unknown": 1}), rules=[rule],
                  objectSelector={"matchLabels": {"for": hook}})
        made = api.must("POST", f"/apis/example.com/{other}/widgets", {
            "apiVersion": f"example.com/{other}", "kind": "Widget", "metadata": {"name": hook, "labels": {"for": hook}}, "spec": {theirs: 1}})
        assert made["spec"] == {theirs: 2}, made
        asked = [r for name, r in server.requests if name == hook]
        assert [(r["object"]["spec"], r["requestKind"]["version"]) for r in asked] == [({own: 1}, other)], asked


def the_cli_shows_and_stores_nothing_wrongly_converted() -> None:
    def apply(version: str, name: str, field: str) -> str:
        (work / "widget.json").write_text(json.dumps(
            {"apiVersion": f"example.com/{version}", "kind": "Widget", "metadata": {"name": name}, "spec": {field: 7}}))
        return kubus("apply", "-f", str(work / "widget.json"), "--force-conflicts")

    contains(apply("v2", "c", "new"), "stored as example.com/v1", "kubectl")
    contains(apply("v1", "c", "old"), "created")
    contains(apply("v2", "c", "new"), "stored as example.com/v1", "kubectl")
    contains(kubus("patch", "widget/c", "-p", '{"spec": {"old": 8}}'), "patched")
    edit = kubus("get", "widget/c", "-o", "jsonpath={.metadata.resourceVersion}")
    path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com"
    definition = api.must("GET", path)
    for version in definition["spec"]["versions"]:
        version["storage"] = version["name"] == "v2"
        version["additionalPrinterColumns"] = [{"name": "New", "type": "integer", "jsonPath": ".spec.new"}]
    api.must("PUT", path, definition)
    eventually(lambda: kubus("get", "widget/c"), "<unknown>", "`kubectl get` converts")
    shown = ("get", "widget/c", "-o", "jsonpath={.apiVersion} {.spec}")
    contains(kubus(*shown), 'example.com/v1 {"old":8}')
    api.must("PUT", "/apis/example.com/v2/widgets/c", api.must("GET", "/apis/example.com/v2/widgets/c") | {"spec": {"new": 9}})
    contains(kubus("undo", edit, "--yes"), "converted to another version")
    contains(kubus(*shown), 'example.com/v2 {"new":9}')
    contains(kubus(*shown, "--at", edit), 'example.com/v1 {"old":8}')


def why_and_doctor_follow_the_service() -> None:
    labels = {"app": "hook"}
    api.must("POST", "/apis/apps/v1/namespaces/shop/deployments", {"metadata": {"name": "hook"}, "spec": {
        "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "hook"}]}}}})
    api.must("POST", "/api/v1/namespaces/shop/services", {"metadata": {"name": "hook"}, "spec": {"selector": labels, "ports": [{"port": 443}]}})
    eventually(lambda: kubus("get", "endpoints/hook", "-n", "shop"), ":443")
    kubus("scale", "deployment/hook", "-n", "shop", "--replicas", "0")
    eventually(lambda: kubus("get", "pods", "-n", "shop"), "nothing found")
    eventually(lambda: str('"addresses"' in kubus("get", "endpointslices", "-n", "shop", "-o", "json")), "False")
    configure("validating", "gate", "podtemplates", lambda r: {"allowed": True}, clientConfig={"service": {"namespace": "shop", "name": "hook"}})
    contains(refusal("/api/v1/namespaces/default/podtemplates", {"metadata": {"name": "t"}, "template": {
        "spec": {"containers": [{"name": "c", "image": "c"}]}}})["message"], "no endpoints available")
    eventually(lambda: kubus("doctor"), "gate.example.com", "admin changed deployment/hook")
    answer = kubus("why", "validatingwebhookconfiguration/gate")
    contains(answer, "admin changed deployment/hook", "kubus undo ")
    kubus("undo", answer.split("kubus undo ")[1].split()[0], "--yes")
    eventually(lambda: str("gate.example.com" in kubus("doctor") + kubus("why")), "False")


def why_and_doctor_name_one_that_hangs() -> None:
    released = threading.Event()
    configure("mutating", "slow", "pods", lambda r: {"allowed": released.wait()}, timeoutSeconds=1)
    api.must("POST", "/apis/apps/v1/namespaces/default/deployments", {"metadata": {"name": "web"}, "spec": {
        "selector": {"matchLabels": {"app": "web"}},
        "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "web"}]}}}})
    eventually(lambda: kubus("why", "deployment/web"), "slow.example.com", "mutatingwebhookconfiguration/slow")
    for words in (["doctor"], ["why"], ["why", "mutatingwebhookconfiguration/slow"]):
        contains(kubus(*words), "webhook slow.example.com of mutatingwebhookconfiguration/slow", "deadline exceeded")
    released.set()
    eventually(lambda: kubus("get", "pods"), "Running")
    assert "slow.example.com" not in kubus("doctor")


for step in (the_history_names_the_webhook, a_refusal_keeps_its_status, the_certificate_is_checked, a_new_namespace_gets_a_reviewed_account,
             custom_objects_are_converted_for_the_webhook, the_cli_shows_and_stores_nothing_wrongly_converted, why_and_doctor_follow_the_service,
             why_and_doctor_name_one_that_hangs):
    print(step.__name__.replace("_", " "), flush=True)
    step()
