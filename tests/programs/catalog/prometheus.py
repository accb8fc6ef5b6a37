"""kube-prometheus-stack, with the manual's values. Prometheus evaluates the queries of the chart's dashboards in Grafana's place."""
import base64
import json
import re
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlencode
from urllib.request import ProxyHandler, build_opener

from lab import Failure, wait_for

from tests.applications.commands import ROOT

from ..cluster import PATIENCE, Cluster, Json
from ..images import debian_root, image
from ..program import Program, from_tester, provide, version_of

PROXY_PORT = 8110
PREFIX = "monitoring-kube-prometheus"  # of the names of the chart's objects
# The operator chooses arguments by these versions of Debian 13's packages.
PROMETHEUS_VERSION, ALERTMANAGER_VERSION = "v2.53.3", "v0.28.1"
JOBS = {"apiserver", "kubelet", "kube-state-metrics", "node-exporter"}

# The dashboards show this workload. It has requests, limits and a claim, and writes to its disk. The quota's scope spares all Pods.
SAMPLE = """
apiVersion: v1
kind: ResourceQuota
metadata: {name: sample}
spec: {scopes: [Terminating], hard: {requests.cpu: 1, requests.memory: 1Gi, limits.cpu: 2, limits.memory: 2Gi}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: sample}
spec:
  selector: {matchLabels: {app: sample}}
  template:
    metadata: {labels: {app: sample}}
    spec:
      containers:
      - name: sample
        image: busybox:1
        command: [sh, -c, "trap exit TERM; while dd if=/dev/zero of=/data/file count=8 conv=fsync; do sleep 20 & wait; done"]
        resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: 500m, memory: 64Mi}}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}]
"""
VARIABLES = {"cluster": "", "namespace": "monitoring", "pod": "sample-0", "workload": "sample", "volume": "data-sample-0",
             "integration": "webhook", "interval": "5m", "__rate_interval": "2m"}

# Queries that may have no data, by a pattern for "DASHBOARD: QUERY".
EMPTY_QUERIES = {
    r"^(grafana-overview|nodes-darwin|nodes-aix)": "the cluster has no Grafana, macOS or AIX",
    r'code=~"[345]\.\."': "a series of errors begins with the first error",
    r"container_fs_(reads|writes)_": "the dashboards omit loop devices, and these machines have no other disks",
    r"container_pressure_": "it needs cgroups v2, which the tester's machine may lack",
    r"node_vmstat_compact_": "Debian's node exporter doesn't report it by default",
    r"kubelet_node_config_error|storage_operation_errors_total": "Kubernetes has removed these metrics",
    r'go_goroutines|workqueue_\w+\{job="apiserver"|kubelet_(pleg|cgroup_manager|pod_worker)_': "Kubus has no such parts, as the manual says",
    r"storage_operation_duration_|volume_manager_total_volumes": "Kubus lacks these metrics, as the manual says",
}
# Alerts that don't depend on the cluster's health.
IGNORED_ALERTS = {
    "Watchdog|InfoInhibitor": "they fire by design",
    "Node(CPU|SystemSaturation|Memory|Disk|Filesystem|Clock).*": "they describe the tester's machine",
    "CPUThrottlingHigh": "the programs are compiled without optimization, but keep their makers' limits",
}


def request(service: str, path: str, **parameters: str) -> Any:
    url = f"http://127.0.0.1:{PROXY_PORT}/api/v1/namespaces/monitoring/services/{PREFIX}-{service}:http-web/proxy/api/{path}?{urlencode(parameters)}"
    with build_opener(ProxyHandler({})).open(url, timeout=30) as answer:
        return json.load(answer)


def evaluate(query: str) -> list[Json]:
    data = request("prometheus", "v1/query", query=query)["data"]
    if data["resultType"] == "scalar":
        return [] if data["result"][1] == "NaN" else [{"value": data["result"]}]
    return data["result"]


def fill_in(query: str, variables: dict[str, str]) -> str:
    return re.sub(r"\$\{([a-z_]+)\}|\$([a-z_]+)", lambda match: variables[match[1] or match[2]], query)


def queries_in(panel: Json) -> Iterator[str]:
    yield from (" ".join(target["expr"].split()) for target in panel.get("targets", []) if "expr" in target)
    for inner in panel.get("panels", []) + panel.get("rows", []):
        yield from queries_in(inner)


def variables_of(dashboard: Json, chosen: dict[str, str]) -> dict[str, str]:
    """Completes the chosen variables with "All" where the dashboard offers it, and else with the first value of the variable's query."""
    variables = dict(chosen)
    for variable in dashboard["templating"]["list"]:
        if variable["type"] != "query" or variable["name"] in chosen:
            continue
        if variable.get("includeAll"):
            variables[variable["name"]] = ".+"
        else:
            selector, label = fill_in(variable["query"], variables).removeprefix("label_values(").removesuffix(")").rsplit(",", 1)
            variables[variable["name"]] = min((series["metric"][label.strip()] for series in evaluate(selector)), default="missing")
    return variables


def empty_queries(c: Cluster, excused: list[str]) -> Iterator[str]:
    chosen = {**VARIABLES, "node": c.get("pod sample-0 -n monitoring")["spec"].get("nodeName", "")}
    dashboards = {name: json.loads(text) for one in c.get("configmaps -n monitoring -l grafana_dashboard")["items"] for name, text in one["data"].items()}
    if "kubelet.json" not in dashboards:
        raise Failure("the chart's dashboards are missing")
    for name, dashboard in dashboards.items():
        variables = variables_of(dashboard, chosen)
        for query in sorted(set(queries_in(dashboard))):
            if re.search("|".join(excused), f"{name}: {query}"):
                continue
            if not evaluate(fill_in(query, variables).replace("!= 0", "")):  # some panels hide zeros
                yield f"{name}: {query}"


def failing_targets() -> Iterator[str]:
    targets = request("prometheus", "v1/targets", state="active")["data"]["activeTargets"]
    yield from (f"{job} has no target" for job in JOBS - {target["labels"]["job"] for target in targets})
    yield from (f"{target['scrapeUrl']} is {target['health']}: {target['lastError']}" for target in targets if target["health"] != "up")


def alerts(states: set[str]) -> Iterator[str]:
    """Describes the alerts in these states, and the rules that can't be evaluated."""
    if "Watchdog" not in {alert["labels"]["alertname"] for alert in request("alertmanager", "v2/alerts")}:
        yield "Watchdog hasn't reached Alertmanager"
    for group in request("prometheus", "v1/rules")["data"]["groups"]:
        for rule in group["rules"]:
            if rule["health"] != "ok":
                yield f"the rule {rule['name']} is {rule['health']}: {rule.get('lastError')}"
            if not re.fullmatch("|".join(IGNORED_ALERTS), rule["name"]):
                yield from (f"{rule['name']} is {alert['state']}: {alert['annotations'].get('description')}"
                            for alert in rule.get("alerts", []) if alert["state"] in states)


def require_none(faults: Iterator[str]) -> bool:
    if found := list(faults):
        raise Failure("\n".join(found))
    return True


class KubePrometheusStack(Program):
    title = "kube-prometheus-stack"
    job = "its dashboards have data, and a healthy cluster fires no alert"
    settings = ("It has [the manual's values](monitoring.md#kube-prometheus-stack), and Debian 13's Prometheus, Alertmanager and node exporter. "
                "The test evaluates the dashboards' queries in place of Grafana, and creates the webhook's certificate in place of the chart's Job.")

    def prepare(self) -> None:
        self.folder = from_tester("kube-prometheus-stack")
        self.version = version_of(self.folder)
        for name, package in (("prometheus", "prometheus"), ("alertmanager", "prometheus-alertmanager"), ("node-exporter", "prometheus-node-exporter")):
            image(f"prometheus/{name}", {}, [f"/usr/bin/{package}"], user=65534, root=debian_root(package, "trixie"))
        programs = provide("prometheus-operator") / "bin"
        for name, program in (("prometheus-operator", "operator"), ("prometheus-config-reloader", "prometheus-config-reloader")):
            image(f"prometheus-operator/{name}", {f"/bin/{program}": programs / program}, [f"/bin/{program}"], user=65534)
        image("kube-state-metrics/kube-state-metrics", {"/kube-state-metrics": provide("kube-state-metrics") / "bin/kube-state-metrics"},
              ["/kube-state-metrics", "--port=8080", "--telemetry-port=8081"], user=65534)

    def create_certificate(self, c: Cluster) -> str:
        """Creates the operator's Secret, and returns the certificate in base64."""
        certificate, key, name = c.work / "operator.crt", c.work / "operator.key", f"{PREFIX}-operator"
        c.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}", "-out", certificate, "-keyout", key,
              "-addext", f"subjectAltName=DNS:{name},DNS:{name}.monitoring.svc")
        c.apply(c.kubectl(f"create secret generic operator-tls --dry-run=client -o yaml --from-file ca.crt={certificate},tls.crt={certificate},tls.key={key}"),
                "monitoring")
        return base64.b64encode(certificate.read_bytes()).decode()

    def install(self, c: Cluster) -> None:
        webhooks = {"patch": {"enabled": False}, "caBundle": self.create_certificate(c), "failurePolicy": "Ignore"}  # the policy is the default with the Job
        values = {"grafana": {"enabled": False, "forceDeployDashboards": True},
                  "prometheus": {"prometheusSpec": {"version": PROMETHEUS_VERSION}},
                  "alertmanager": {"alertmanagerSpec": {"version": ALERTMANAGER_VERSION}},
                  "prometheusOperator": {"tls": {"secretName": "operator-tls"}, "admissionWebhooks": webhooks}}
        c.helm("monitoring", self.folder / "chart", values, "-f", ROOT / "compose/examples/monitoring/kube-prometheus-stack.yaml")
        c.apply(SAMPLE, "monitoring")
        c.kubectl(f"wait --for=condition=Available prometheus,alertmanager --all -n monitoring --timeout {PATIENCE}s")
        c.serve("prometheus-proxy", "kubectl", "proxy", f"--port={PROXY_PORT}")

    def check(self, c: Cluster, turn: int) -> None:
        wait_for("not all targets are up", lambda: require_none(failing_targets()), PATIENCE)
        # The API's availability takes several rounds of rules that are evaluated every three minutes, so only the later turns require it.
        excused = [*EMPTY_QUERIES, "availability30d"] if turn == 1 else [*EMPTY_QUERIES]
        wait_for("not all panels have data", lambda: require_none(empty_queries(c, excused)), 2 * PATIENCE)
        # Most alerts fire only after 15 minutes, so pending ones count too. But after a power cut or an upgrade, they are pending for good reasons.
        wait_for("the alerts don't end", lambda: require_none(alerts({"firing", "pending"} if turn == 1 else {"firing"})), PATIENCE)
