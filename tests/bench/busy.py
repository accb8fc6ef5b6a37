"""The busy part of tests/bench/run: how a cluster answers while it creates, replaces or lists many objects, and how fast it creates
objects over HTTPS. Everything shares the machine.

`share` divides the sizes below: 1, or 10 for a trial."""
import contextlib
import json
import pathlib
import resource
import shutil
import signal
import statistics
import subprocess
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import ModuleType
from typing import Any

import scale

BUSY_NODES, BUSY_DEPLOYMENTS = 2000, 200
HOLLOW_NODES, HOLLOW_DEPLOYMENTS = 500, 80
REPLICAS = 100  # of each of these Deployments
READ_PODS = 50
CONNECTIONS = (1, 64)
LISTED_OBJECTS, LIST_CLIENTS = 300_000, 16
ROUNDS = 3  # of measurements whose median counts
APPLY_PAUSE_S = 0.1  # without a pause, the applies are a load themselves
STALL_WRITERS = 512
STALL_S = 9
HOUR_S = 3600
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"

Figures = dict[str, Any]


@contextlib.contextmanager
def new_cluster(bench: ModuleType, state: str, nodes: int = 0) -> Iterator[Any]:
    """Runs a cluster with simulated nodes until the block ends."""
    hollow = ("--hollow", str(nodes), "--wait", "300") if nodes else ()
    cluster = bench.Cluster(state, args=("--address", "127.0.0.1", *hollow))
    try:
        yield cluster
    finally:
        cluster.down()


def start_https_load(bench: ModuleType, cluster: Any, *args: object) -> subprocess.Popen[str]:
    argv = (bench.BIN / "https-load", f"{cluster.state}/kubeconfig", *args)
    return subprocess.Popen([str(a) for a in argv], stdout=subprocess.PIPE, text=True)


def result_of(load: subprocess.Popen[str], patience_s: float = HOUR_S) -> Figures:
    """Waits until the load ends. Returns its figures, also if requests failed."""
    with load:
        try:
            lines = load.communicate(timeout=patience_s)[0].splitlines()
        except subprocess.TimeoutExpired:
            load.kill()
            raise
    if not lines:
        raise SystemExit(f"https-load ended with exit code {load.returncode} and without figures")
    figures: Figures = json.loads(lines[-1])
    return figures


@contextlib.contextmanager
def repeated_get(bench: ModuleType, cluster: Any, path: str) -> Iterator[Figures]:
    """Repeats a GET on one connection until the block ends, and then fills in the figures."""
    figures: Figures = {}
    load = start_https_load(bench, cluster, "get", path, HOUR_S)
    try:
        yield figures
    finally:
        load.terminate()
        figures.update(result_of(load, 60))


def check_gets(figures: Figures, objects: int, name: str, out: Figures) -> None:
    if figures["failed"]:
        out[f"{name}.failed"] = figures["failed"]
    if figures["objects"] != objects:
        raise SystemExit(f"{name}: {figures['failed']} requests failed, and the smallest response had {figures['objects']} objects, "
                         f"not {objects}")


def apply_until(bench: ModuleType, cluster: Any, done: Callable[[], bool], out: Figures) -> None:
    """Measures `kubus apply` of a changed ConfigMap, with the start of the process."""
    latencies: list[float] = []
    tries = 0
    while not done():
        tries += 1
        manifest = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "changed"}, "data": {"value": str(tries)}}
        began = time.monotonic()
        run = subprocess.run([bench.BIN / "kubus", "apply", "-f", "-", "--state", cluster.state], input=json.dumps(manifest),
                             stdout=subprocess.DEVNULL, text=True)
        if run.returncode == 0:
            latencies.append(1000 * (time.monotonic() - began))
        time.sleep(APPLY_PAUSE_S)
    if len(latencies) != tries:
        out["busy.apply_ms.failed"] = tries - len(latencies)
    if latencies:
        latencies.sort()
        for name, part in (("p50", 0.5), ("p99", 0.99), ("max", 1)):
            out[f"busy.apply_ms.{name}"] = round(latencies[int(part * (len(latencies) - 1))], 1)


def record_running(created: Figures, name: str, out: Figures) -> None:
    out[f"{name}.running_per_s"] = created["per_s"]
    if created["count"] != created["of"]:
        out[f"{name}.not_running"] = created["of"] - created["count"]


def list_pods(bench: ModuleType, cluster: Any, least: int) -> float:
    """Returns the seconds that `kubectl get pods -A` takes."""
    began = time.monotonic()
    table = bench.output("kubectl", "--kubeconfig", f"{cluster.state}/kubeconfig", "--cache-dir", f"{cluster.state}/kubectl",
                         "get", "pods", "-A")
    seconds = time.monotonic() - began
    if (rows := len(table.splitlines()) - 1) < least:
        raise SystemExit(f"kubectl shows {rows} Pods, not {least}")
    return seconds


def children_cpu() -> float:
    """Returns the processor time of all programs that this one has started and that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure_tables(bench: ModuleType, cluster: Any, deployments: int, out: Figures) -> None:
    """Measures `kubectl get pods -A` in a quiet cluster, and during a rolling restart of all Deployments."""
    if not shutil.which("kubectl"):
        print("  no kubectl: https.table20k_s is not measured", file=sys.stderr)
        return
    names = [f"deployment/load-{i}" for i in range(deployments)]
    rollout = [str(bench.BIN / "kubus"), "rollout", "--state", cluster.state, "--timeout", "600"]
    pods = deployments * REPLICAS
    bench.output(*rollout, "status", *names)
    list_pods(bench, cluster, pods)  # fills kubectl's cache of the API's kinds
    before = children_cpu()
    out["https.table20k_s"] = round(statistics.median(list_pods(bench, cluster, pods) for _ in range(ROUNDS)), 2)
    out["https.table20k_kubectl_cpu_s"] = round((children_cpu() - before) / ROUNDS, 2)
    bench.output(*rollout, "restart", *names)
    with subprocess.Popen([*rollout, "status", *names], stdout=subprocess.DEVNULL) as status:
        seconds = list_pods(bench, cluster, pods * 3 // 4)  # a rolling update may stop a quarter of the Pods first
        if status.poll() is None:
            out["https.table20k_busy_s"] = round(seconds, 2)
        else:
            print("  the rolling restart ended before the list: https.table20k_busy_s is not measured", file=sys.stderr)
        status.terminate()


def measure_busy(bench: ModuleType, directory: str, share: int, out: Figures) -> None:
    """Measures writes and reads while Deployments create Pods, and then lists of all Pods."""
    deployments = BUSY_DEPLOYMENTS // share
    with new_cluster(bench, f"{directory}/busy", BUSY_NODES // share) as cluster:
        scale.load(bench, cluster, "deployments", "read", 1, READ_PODS)
        path = "/api/v1/namespaces/default/pods?labelSelector=app%3Dread-0"
        with repeated_get(bench, cluster, path) as gets, ThreadPoolExecutor(1) as background:
            load = background.submit(scale.load, bench, cluster, "deployments", "load", deployments, REPLICAS, patience=1200)
            apply_until(bench, cluster, load.done, out)
        check_gets(gets, READ_PODS, "busy.get_pods_ms", out)
        for name in ("p50", "p99", "max"):
            out[f"busy.get_pods_ms.{name}"] = gets[f"{name}_ms"]
        if created := load.result():
            record_running(created, "busy", out)
            measure_tables(bench, cluster, deployments, out)


def median_pair(load: Callable[[int], Figures], baseline: Callable[[int], Figures], seconds: int) -> tuple[Figures, Figures]:
    """Runs both alternately for a second, because the speed of a shared machine changes. Returns the round with the median ratio."""
    def settled(run: Callable[[int], Figures]) -> Figures:
        time.sleep(2)  # the store defers writing its tables by a second, which must not count for the next run
        return run(1)
    rounds = [(settled(load), settled(baseline)) for _ in range(2 * seconds + 1)]
    return sorted(rounds, key=lambda r: r[0]["per_s"] / r[1]["per_s"])[seconds]


def create_over_https(bench: ModuleType, cluster: Any, connections: int, seconds: int) -> Figures:
    figures = result_of(start_https_load(bench, cluster, "create", connections, seconds))
    if figures["failed"]:
        raise SystemExit(f"{figures['failed']} creates over HTTPS failed")
    return figures


def measure_https(bench: ModuleType, directory: str, seconds: int, out: Figures) -> None:
    """Measures creates over HTTPS relative to creates through the bus, alternately."""
    with new_cluster(bench, f"{directory}/https") as cluster:
        for connections in CONNECTIONS:
            https, store = median_pair(partial(create_over_https, bench, cluster, connections),
                                       partial(cluster.load, "create", connections), seconds)
            out[f"https.creates_per_s.c{connections}"] = https["per_s"]
            out[f"https.creates_ratio.c{connections}"] = round(https["per_s"] / store["per_s"], 2)


def create_beside_stalled_follower(bench: ModuleType, cluster: Any) -> Figures:
    argv = (bench.BIN / "kubus", "events", "configmaps", "--follow", "--state", cluster.state)
    with subprocess.Popen(argv, stdout=subprocess.PIPE) as follower:
        try:
            cluster.load("create", 1, 1)
            assert follower.stdout and follower.stdout.readline(), "the follower showed no event"
            follower.send_signal(signal.SIGSTOP)
            figures: Figures = cluster.load("create", STALL_WRITERS, STALL_S)
            return figures
        finally:
            follower.kill()


def measure_stalled(bench: ModuleType, directory: str, out: Figures) -> None:
    """Measures creates while a follower of them reads nothing, relative to creates without it. Each has a new cluster."""
    def ratio(number: int) -> float:
        with new_cluster(bench, f"{directory}/alone{number}") as cluster:
            alone = cluster.load("create", STALL_WRITERS, STALL_S)
        with new_cluster(bench, f"{directory}/stalled{number}") as cluster:
            return float(create_beside_stalled_follower(bench, cluster)["per_s"] / alone["per_s"])
    out["stalled.creates_ratio"] = round(statistics.median(map(ratio, range(ROUNDS))), 2)


def kib_of(file: str, field: str) -> int:
    """Returns a field of /proc/meminfo or /proc/PID/status."""
    lines = pathlib.Path(file).read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{field}:"))


def measure_lists(bench: ModuleType, directory: str, share: int, out: Figures) -> None:
    """Measures the gateway's peak memory while clients list many objects at once, and a GET meanwhile."""
    objects = LISTED_OBJECTS // share
    with new_cluster(bench, f"{directory}/lists") as cluster:
        cluster.load("fill", objects)
        gateway = cluster.pids()["gateway"]
        # Beyond this the gateway fails, instead of any program on this machine.
        most = kib_of("/proc/meminfo", "MemAvailable") * 1024 * 3 // 4
        resource.prlimit(gateway, resource.RLIMIT_DATA, (most, most))
        with repeated_get(bench, cluster, f"{CONFIG_MAPS}/first") as gets:
            lists = result_of(start_https_load(bench, cluster, "list", CONFIG_MAPS, LIST_CLIENTS))
        if lists["failed"] or lists["objects"] < objects:
            print(f"  {lists['failed']} lists failed; the shortest of the others had {lists['objects']} objects", file=sys.stderr)
            out["gateway.failed_lists.list300k"] = lists["failed"]
            return
        out["gateway.rss_mb.list300k"] = round(kib_of(f"/proc/{gateway}/status", "VmHWM") / 1024, 1)
        check_gets(gets, 1, "gateway.get_ms.list300k", out)
        out["gateway.get_ms.p99.list300k"] = gets["p99_ms"]


def measure_hollow500(bench: ModuleType, directory: str, share: int, out: Figures) -> None:
    """Measures Pods of Deployments from creation to Running, and the processor time that each takes."""
    with new_cluster(bench, f"{directory}/hollow500", HOLLOW_NODES // share) as cluster:
        created = scale.load(bench, cluster, "deployments", "load", HOLLOW_DEPLOYMENTS // share, REPLICAS)
        if created:
            record_running(created, "hollow", out)
            scale.record_cpu(created, "hollow.cpu_us_per_pod", out)


def parts(bench: ModuleType, directory: str, args: Namespace, out: Figures) -> dict[str, Callable[[], None]]:
    share = 10 if args.small else 1
    return {
        "busy": lambda: measure_busy(bench, directory, share, out),
        "https": lambda: measure_https(bench, directory, args.seconds, out),
        "stalled": lambda: measure_stalled(bench, directory, out),
        "lists": lambda: measure_lists(bench, directory, share, out),
        "hollow500": lambda: measure_hollow500(bench, directory, share, out),
    }
