"""Measures Ingresses: failed requests during rolling updates, the speed relative to other configurations of haproxy, and Problems."""
import http.client
import itertools
import json
import pathlib
import re
import socket
import statistics
import subprocess
import time
from collections.abc import Callable
from types import ModuleType
from typing import Any

UPDATES = 10
ROUNDS_PER_SECOND = 8  # of --seconds; a round takes one for each proxy
CONNECTIONS = 32
OPTIONS = ("--address", "127.0.0.1", "--ingress", "on", "--ingress-http-port", "0", "--ingress-https-port", "0")
WRONG_LOGINS = 40
COSTLY_HASH = "$2y$12$abcdefghijklmnopqrstuuabcdefghijklmnopqrstuvwxyzabcde"  # of no password
HOST = "bench.example"
DEFAULTS = """global
  maxconn 20000
  no strict-limits
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
"""
# What users write for one application.
BY_HAND = """frontend http
  bind 127.0.0.1:{port}
  {headers}
  use_backend web if {{ hdr(host) -i bench.example }}
backend web
  balance roundrobin
  server first 127.0.0.1:{first}
  server second 127.0.0.1:{second}
"""
FEW_HEADERS = "option forwardfor"
# Those that an Ingress sets: applications need them for links, redirects and logs, and clients must not choose them.
SAME_HEADERS = """http-request set-header X-Forwarded-For %[src]
  http-request set-header X-Real-IP %[src]
  http-request set-header X-Forwarded-Host %[req.hdr(host)]
  http-request set-header X-Forwarded-Port {port}
  http-request set-header X-Forwarded-Proto http"""
# What version 0.2.0 (f0d876ce) writes for one Ingress. Its agent has no work for a request, so this alone decides its rate.
UNCOUNTED = """  timeout http-request 10s
  timeout http-keep-alive 60s
  timeout queue 5s
  timeout tunnel 1h
  balance roundrobin
  retries 3
  option redispatch 1
  option idle-close-on-response
global
  tune.bufsize 34816
frontend http
  bind 127.0.0.1:{port}
  http-request set-header X-Forwarded-Host %[req.fhdr(host,1)]
  http-request set-header X-Forwarded-For %[src]
  http-request set-header X-Real-IP %[req.fhdr(x-forwarded-for,1)]
  http-request set-header X-Forwarded-Port {port}
  http-request set-header X-Forwarded-Proto http
  use_backend %[req.fhdr(host,1),host_only,lower,rtrim(.),map_str({hosts},none)]
backend web
  server 1 127.0.0.1:{first}
  server 2 127.0.0.1:{second}
"""
ANSWERS = """frontend answers
  bind 127.0.0.1:{first}
  bind 127.0.0.1:{second}
  http-request return status 500 if {{ path /fail }}
  http-request return status 200 content-type text/plain string "{text}"
"""


def free_ports(count: int) -> list[int]:
    """Returns different ones."""
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [s.getsockname()[1] for s in sockets]
    for s in sockets:
        s.close()
    return ports


def ingress(name: str, host: str, service: str) -> dict[str, Any]:
    """Sends all paths of a host to port 80 of a Service."""
    backend = {"service": {"name": service, "port": {"number": 80}}}
    rule = {"host": host, "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": name}, "spec": {"rules": [rule]}}


def fixed_service(ports: list[int]) -> list[dict[str, Any]]:
    """A Service whose endpoints are programs on this machine."""
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "fixed"}, "spec": {"ports": [{"port": 80}]}}
    slices = [
        {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {"name": f"fixed-{port}", "labels": {"kubernetes.io/service-name": "fixed"}},
            "addressType": "IPv4",
            "endpoints": [{"addresses": ["127.0.0.1"]}],
            "ports": [{"name": "", "port": port}],
        }
        for port in ports
    ]
    return [service, *slices]


def apply(bench: ModuleType, cluster: Any, *objects: dict[str, Any]) -> None:
    """Applies the objects."""
    for manifest in objects:
        bench.output(bench.BIN / "kubus", "apply", "-f", "-", "--state", cluster.state, input=json.dumps(manifest))


def start_haproxy(directory: str, name: str, text: str) -> subprocess.Popen:
    """Starts one in its own session, like that of the Ingress: the kernel divides time among sessions first, and a proxy in the
    session of its client is a tenth faster."""
    file = pathlib.Path(directory) / f"{name}.cfg"
    file.write_text(DEFAULTS + text)
    return subprocess.Popen(["/usr/sbin/haproxy", "-db", "-f", file], stderr=subprocess.DEVNULL, start_new_session=True)


def requests_per_s(port: int) -> float:
    """Loads with connections that stay open. 0: it doesn't answer yet."""
    load = ["ab", "-k", "-q", "-c", CONNECTIONS, "-t", 1, "-n", 100_000_000, "-H", f"Host: {HOST}", f"http://127.0.0.1:{port}/"]
    run = subprocess.run([str(word) for word in load], capture_output=True, text=True, check=False)
    if run.returncode or "Non-2xx" in run.stdout or "Failed requests:        0\n" not in run.stdout:
        return 0
    speed = re.search(r"Requests per second: +([\d.]+)", run.stdout)
    return float(speed[1]) if speed else 0


def seconds_to_problem(bench: ModuleType, cluster: Any, port: int, name: str) -> float:
    """Sends ten requests a second to a new Ingress. After half a minute, every second one fails."""
    apply(bench, cluster, ingress(name, f"{name}.example", "fixed"))
    failing = time.monotonic() + 30
    look = [bench.BIN / "kubus", "get", "problem", f"ingress.{name}", "--state", cluster.state]
    for number in itertools.count(-300):
        time.sleep(max(0, failing + number / 10 - time.monotonic()))
        connection = http.client.HTTPConnection("127.0.0.1", port)
        connection.request("GET", "/fail" if number >= 0 and number % 2 == 0 else "/", headers={"Host": f"{name}.example"})
        connection.getresponse().read()
        connection.close()
        if number > 1200:
            raise SystemExit("no Problem has opened within two minutes")
        if number > 0 and number % 2 and subprocess.run(look, capture_output=True, check=False).returncode == 0:
            break
    return time.monotonic() - failing


def status_of(port: int, host: str) -> int:
    """Sends one request on a new connection."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
    connection.request("GET", "/", headers={"Host": host})
    status = connection.getresponse().status
    connection.close()
    return status


def p99_while(port: int, goes_on: Callable[[], bool]) -> float:
    """Requests the site every 5 ms. A slow answer also counts for the requests that it has held back."""
    times: list[float] = []
    while not times or goes_on():
        start = time.monotonic()
        if status_of(port, HOST) != 200:
            raise SystemExit("a request of the neighbour has failed")
        took = time.monotonic() - start
        times += [took - held * 0.005 for held in range(int(took / 0.005) + 1)]
        time.sleep(max(0, 0.005 - took))
    return sorted(times)[len(times) * 99 // 100]


def neighbour_p99_ratio(bench: ModuleType, cluster: Any, port: int, name: str) -> float:
    """Divides a site's latency while wrong passwords hit a new one by its latency alone."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": {"auth": f"ann:{COSTLY_HASH}"}}
    closed = ingress(name, f"{name}.example", "fixed")
    closed["metadata"]["annotations"] = {f"nginx.ingress.kubernetes.io/{k}": v for k, v in (("auth-type", "basic"), ("auth-secret", name))}
    apply(bench, cluster, secret, closed)
    while status_of(port, f"{name}.example") != 401:
        time.sleep(0.1)
    time.sleep(2)  # until the worker from before the reload has ended
    end = time.monotonic() + 2
    alone = p99_while(port, lambda: time.monotonic() < end)
    # The client is another process, so that its threads don't delay the measurement.
    requests = [["--next", "-H", f"Host: {name}.example", "-u", f"ann:{n}", f"http://127.0.0.1:{port}/"] for n in range(WRONG_LOGINS)]
    curl = ["curl", "-Z", "--parallel-immediate", *list(itertools.chain(*requests))[1:]]
    with subprocess.Popen(curl, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as wrong:
        ratio = p99_while(port, lambda: wrong.poll() is None) / alone
    if wrong.returncode:
        raise SystemExit("the requests with wrong passwords got no answer")
    return ratio


def measure_neighbour(bench: ModuleType, directory: str, out: dict[str, Any]) -> None:
    """Starts a cluster with two sites, of which one has a costly password."""
    first, second = free_ports(2)
    cluster = bench.Cluster(f"{directory}/neighbour", node=True, args=OPTIONS)
    server = start_haproxy(directory, "neighbour", ANSWERS.format(first=first, second=second, text="x" * 100))
    try:
        port = json.loads((pathlib.Path(cluster.state) / "config.json").read_text())["ingressHTTPPort"]
        apply(bench, cluster, *fixed_service([first, second]), ingress("fixed", HOST, "fixed"))
        while not requests_per_s(port):
            time.sleep(0.1)
        out["ingress.neighbour_p99_ratio"] = round(statistics.median(neighbour_p99_ratio(bench, cluster, port, name) for name in "abcde"), 1)
    finally:
        server.terminate()
        server.wait()
        cluster.down()


def measure_speed(bench: ModuleType, directory: str, cluster: Any, seconds: int, out: dict[str, Any]) -> None:
    """All proxies send the same requests to the same servers, in turn."""
    few, same, uncounted, first, second = free_ports(5)
    servers = [start_haproxy(directory, "answers", ANSWERS.format(first=first, second=second, text="x" * 100))]
    for port, headers in ((few, FEW_HEADERS), (same, SAME_HEADERS.format(port=same))):
        text = BY_HAND.format(port=port, first=first, second=second, headers=headers)
        servers.append(start_haproxy(directory, f"by-hand-{port}", text))
    hosts = pathlib.Path(directory) / "hosts.map"
    hosts.write_text(f"{HOST} web\n")
    servers.append(start_haproxy(directory, "uncounted", UNCOUNTED.format(port=uncounted, hosts=hosts, first=first, second=second)))
    settings = json.loads((pathlib.Path(cluster.state) / "config.json").read_text())
    ports = {"ingress": settings["ingressHTTPPort"], "few": few, "same": same, "uncounted": uncounted}
    apply(bench, cluster, *fixed_service([first, second]), ingress("fixed", HOST, "fixed"))
    try:
        for name in ports:
            while not requests_per_s(ports[name]):
                time.sleep(0.1)
        rounds = [{name: requests_per_s(port) for name, port in ports.items()} for _ in range(ROUNDS_PER_SECOND * seconds)]
        out["requests.problem_s"] = round(statistics.median(seconds_to_problem(bench, cluster, ports["ingress"], name) for name in "abc"), 1)
    finally:
        for server in servers:
            server.terminate()
            server.wait()
    if failed := {name for r in rounds for name in r if not r[name]}:
        raise SystemExit(f"requests failed through these proxies: {', '.join(sorted(failed))}")
    out["ingress.requests_per_s"] = round(statistics.median(r["ingress"] for r in rounds))
    out["requests.ingress_ratio"] = round(statistics.median(r["ingress"] / r["uncounted"] for r in rounds), 2)
    for suffix, other in (("", "few"), ("_with_same_headers", "same")):
        out[f"ingress.ratio_to_haproxy{suffix}"] = round(statistics.median(r["ingress"] / r[other] for r in rounds), 2)


def measure(bench: ModuleType, directory: str, seconds: int, out: dict[str, Any]) -> None:
    """Starts a cluster whose node serves Ingresses on loopback addresses."""
    out.update(json.loads(bench.output(bench.BIN / "alarm-load")))
    cluster = bench.Cluster(f"{directory}/ingress", node=True, args=OPTIONS)
    try:
        measure_speed(bench, directory, cluster, seconds, out)
        bench.output(bench.BIN / "kubus", "image", "import", bench.BIN.parent / "images/web.tar", "--state", cluster.state)
        apply(bench, cluster, ingress("shop", "shop.example", "shop"))
        port = json.loads((pathlib.Path(cluster.state) / "config.json").read_text())["ingressHTTPPort"]
        counts = bench.count_failures(cluster, lambda: (f"http://127.0.0.1:{port}/index.html", "2", "shop.example"), UPDATES)
        out["ingress.requests"], out["ingress.failed_requests"] = counts
    finally:
        cluster.down()
