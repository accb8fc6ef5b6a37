"""How long rules in CEL that use up their cost limit delay other writers."""
import concurrent.futures
import pathlib
import sys
import threading
import time
from types import ModuleType

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
from tests.kubernetes.twin.api import Api, Broken, Json
from tests.kubernetes.twin.servers import connect

COSTLY_WRITERS = 4
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
NUMBERS = 1000


def pairs(numbers: str) -> str:
    return f"{numbers}.all(a, {numbers}.all(b, a + b >= 0))"


def define(api: Api, kind: str, rules: list[Json]) -> None:
    spec = {"type": "array", "maxItems": NUMBERS, "items": {"type": "integer"}, "x-kubernetes-validations": rules}
    schema = {"type": "object", "properties": {"spec": spec}}
    api.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": f"{kind.lower()}s.example.com"},
        "spec": {"group": "example.com", "scope": "Cluster", "names": {"kind": kind, "plural": f"{kind.lower()}s"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]}})


def add_policy(api: Api, resource: str, expression: str) -> None:
    rule = {"apiGroups": ["example.com"], "apiVersions": ["v1"], "resources": [resource], "operations": ["CREATE"]}
    api.must("POST", f"{ADMISSION}/validatingadmissionpolicies", {
        "metadata": {"name": resource},
        "spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": expression}]}})
    api.must("POST", f"{ADMISSION}/validatingadmissionpolicybindings", {
        "metadata": {"name": resource}, "spec": {"policyName": resource, "validationActions": ["Deny"]}})


def exceed_limit(api: Api, kind: str, stop: threading.Event) -> None:
    costly = {"apiVersion": "example.com/v1", "kind": kind, "metadata": {"name": "a"}, "spec": list(range(NUMBERS))}
    while not stop.is_set():
        _, text = api.call("POST", f"/apis/example.com/v1/{kind.lower()}s", costly)
        if b"cost limit" not in text:
            raise Broken(f"the {kind} didn't exceed the cost limit: {text[:500]!r}")


def create_times_ms(api: Api, seconds: int, kind: str | None) -> list[float]:
    """Creates ConfigMaps one after another, while other clients write costly objects of the kind. Returns their times, sorted."""
    stop = threading.Event()
    times = []
    with concurrent.futures.ThreadPoolExecutor(COSTLY_WRITERS) as pool:
        writers = [pool.submit(exceed_limit, api, kind, stop) for _ in range(COSTLY_WRITERS)] if kind else []
        try:
            end = time.monotonic() + seconds
            while (began := time.monotonic()) < end:
                api.must("POST", "/api/v1/namespaces/default/configmaps", {"metadata": {"generateName": "m-"}})
                times.append(round((time.monotonic() - began) * 1000, 1))
        finally:
            stop.set()
    for writer in writers:
        writer.result()
    return sorted(times)


def measure(bench: ModuleType, directory: str, small: bool, out: dict[str, float]) -> None:
    cluster = bench.Cluster(f"{directory}/rules")
    try:
        api = connect(pathlib.Path(cluster.state), pathlib.Path(directory))
        define(api, "Ruled", [{"rule": pairs("self")}])
        define(api, "Policed", [])
        add_policy(api, "policeds", pairs("object.spec"))
        for name, kind in (("alone", None), ("definition", "Ruled"), ("policy", "Policed")):
            times = create_times_ms(api, 1 if small else 5, kind)
            out[f"rules.create_ms.{name}.p99"] = times[len(times) * 99 // 100]
            out[f"rules.create_ms.{name}.max"] = times[-1]
    finally:
        cluster.down()
