"""The phases of a run. Each adds its figures to Run.out, also if it fails or reaches the time limit."""
import concurrent.futures
import contextlib
import itertools
import os
import signal
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from multiprocessing.connection import Connection

from tests.bench.envelope import mix
from tests.bench.envelope.meters import API_ERRORS, Figures, Tally, Usage, disk_bytes, is_running, write_figures
from tests.bench.envelope.zone import Zone
from tests.bench.planes import ControlPlane
from tests.kubernetes.twin.api import Api, Json, path_of

UNDER_WAY = 3  # namespaces
POLL_S = 0.1
POLL_NAMESPACE_S = 0.25
CHECK_AGAIN_S = 1
NEW_REPLICAS = 5  # of the Deployment after a restart
REST_S = 15  # before a zone dies: new controllers first have to learn that the nodes answer probes


class Unfinished(Exception):
    """A phase has reached the time limit, or its result is wrong."""


@dataclass
class Run:
    api: Api
    plane: ControlPlane
    pids: Callable[[], dict[str, int]]  # with the nodes and the clients
    writer: Connection  # to write_on_request()
    nodes: int
    limit_s: float
    zone: Zone | None
    stop_signal: signal.Signals
    namespaces: list[str] = field(default_factory=list)  # that have been applied
    image: str = mix.FIRST_IMAGE
    out: Figures = field(default_factory=dict)

    def deadline(self) -> float:
        return time.monotonic() + self.limit_s

    def revision(self) -> int:
        return int(self.api.must("GET", "/api/v1/namespaces?limit=1")["metadata"]["resourceVersion"])

    def add(self, phase: str, figures: Figures) -> None:
        self.out |= {f"{phase}.{name}": value for name, value in figures.items()}


def log(text: str) -> None:
    print(f"  {text}", file=sys.stderr, flush=True)


def await_right(check: Callable[[], str], deadline: float, pause: float = POLL_S) -> None:
    """Blocks until `check` finds nothing wrong. Raises Unfinished with its last finding at the deadline."""
    while True:
        try:
            wrong = check()
        except API_ERRORS as error:
            wrong = repr(error)
        if not wrong:
            return
        if time.monotonic() >= deadline:
            raise Unfinished(wrong)
        time.sleep(pause)


def await_nodes(run: Run, deadline: float) -> None:
    def check() -> str:
        usable = sum(mix.is_ready(node) and not node.get("spec", {}).get("taints") for node in mix.items(run.api, "/api/v1/nodes"))
        return "" if usable == run.nodes else f"{usable} of {run.nodes} nodes are ready and without taints"

    await_right(check, deadline, CHECK_AGAIN_S)


def verify(run: Run, phase: str, check: Callable[[str], str]) -> None:
    """Checks each namespace until it is right, the newest first, and reports for how long any was seen to be wrong."""
    deadline, wrong_s = run.deadline(), 0.0
    for namespace in reversed(run.namespaces):
        if check(namespace):
            began = time.monotonic()
            await_right(lambda: check(namespace), deadline, CHECK_AGAIN_S)  # noqa: B023
            wrong_s += time.monotonic() - began
    run.add(phase, {"settle_s": wrong_s})


def verify_pods(run: Run, phase: str) -> None:
    verify(run, phase, lambda namespace: mix.check_namespace(run.api, namespace, run.image))
    await_nodes(run, run.deadline())


class Progress:
    """Notes the moment at which each tenth of the Pods is reached."""

    def __init__(self, phase: str, total: int) -> None:
        self.phase, self.total, self.pods = phase, total, 0
        self.moments = [time.monotonic()]

    def reach(self, pods: int) -> None:
        self.pods = pods
        if (tenths := pods * 10 // self.total + 1 - len(self.moments)) > 0:
            self.moments += [time.monotonic()] * tenths
            log(f"{self.phase}: {pods:,} of {self.total:,} Pods after {self.moments[-1] - self.moments[0]:.1f} s")

    def tenths(self) -> Figures:
        """Returns nothing if two tenths were reached in one step."""
        if len(set(self.moments)) < len(self.moments):
            return {}
        rates = [self.total / 10 / (end - start) for start, end in itertools.pairwise(self.moments)]
        out = {f"tenth_per_s.{i:02}": rate for i, rate in enumerate(rates, 1)}
        return out | ({"last_over_first": rates[9] / rates[0], "ninth_over_second": rates[8] / rates[1]} if len(rates) == 10 else {})


@contextlib.contextmanager
def measured(run: Run, progress: Progress) -> Iterator[None]:
    """Adds the rate and the costs of the Pods that `progress` reaches meanwhile."""
    revision, usage = run.revision(), Usage(run.pids)
    run.writer.send(True)
    progress.moments = [time.monotonic()]
    try:
        yield
    finally:
        seconds, pods = time.monotonic() - progress.moments[0], progress.pods
        run.writer.send(True)
        run.add(progress.phase, usage.stop(pods) | {"pods": pods, "seconds": seconds, "pods_per_s": pods / seconds})
        run.add(progress.phase, {"disk_mb": disk_bytes(run.plane.data) / 1e6})
        with contextlib.suppress(*API_ERRORS, ZeroDivisionError):
            run.add(progress.phase, {"revisions_per_pod": (run.revision() - revision) / pods})
        run.add(progress.phase, write_figures(run.writer.recv()))


def in_turns(namespaces: list[str], begin: Callable[[str], None], finish: Callable[[str], None]) -> None:
    """Keeps up to UNDER_WAY namespaces between `begin` and `finish`."""
    for i in range(len(namespaces) + UNDER_WAY - 1):
        if i < len(namespaces):
            begin(namespaces[i])
        if i >= UNDER_WAY - 1:
            finish(namespaces[i - UNDER_WAY + 1])


def roll_out(run: Run, phase: str, namespaces: list[str], image: str) -> None:
    """Applies the objects one after the other, as kubectl and `kubus apply` do."""
    progress, apply_s = Progress(phase, mix.PODS * len(namespaces)), 0.0
    run.image = image

    def count(workload: Json) -> dict[str, int]:
        namespace, ready = workload["metadata"]["namespace"], mix.ready_pods(workload, image)
        return {namespace: ready, "": ready} if namespace != "default" else {}

    def begin(namespace: str) -> None:
        nonlocal apply_s
        began = time.monotonic()
        # Even after the deadline, so that later phases find whole namespaces.
        for manifest in mix.manifests(namespace, image):
            mix.apply(run.api, manifest)
        apply_s += time.monotonic() - began
        if namespace not in run.namespaces:
            run.namespaces.append(namespace)

    def old_pods(namespace: str) -> str:
        page = run.api.must("GET", path_of("pods", namespace) + f"?labelSelector=!{mix.NEXT_LABEL}&limit=1")
        return f"{namespace} still has old Pods" if page["items"] or page["metadata"].get("continue") else ""

    def finish(namespace: str) -> None:
        if not tally.wait(lambda sums: sums[namespace] == mix.PODS, deadline) or time.monotonic() > deadline:
            raise Unfinished(f"{progress.pods:,} of {progress.total:,} Pods are ready at the time limit")
        if image == mix.NEXT_IMAGE:
            await_right(lambda: old_pods(namespace), deadline, POLL_NAMESPACE_S)

    with Tally(run.api, path_of("deployments"), count, lambda sums: progress.reach(sums[""])) as tally:
        deadline = run.deadline()
        try:
            with measured(run, progress):
                in_turns(namespaces, begin, finish)
        finally:
            run.add(phase, progress.tenths() | {"apply_percent": 100 * apply_s / run.out.get(f"{phase}.seconds", run.limit_s)})
    verify_pods(run, phase)


def start(run: Run) -> None:
    roll_out(run, "start", [f"s{i}" for i in range(run.nodes // mix.NODES_PER_NAMESPACE)], mix.FIRST_IMAGE)


def update(run: Run) -> None:
    roll_out(run, "update", run.namespaces, mix.NEXT_IMAGE)


def delete(run: Run) -> None:
    progress, deadline = Progress("delete", mix.PODS * len(run.namespaces)), run.deadline()

    def begin(namespace: str) -> None:
        run.api.must("DELETE", f"/api/v1/namespaces/{namespace}")

    def finish(namespace: str) -> None:
        await_right(lambda: "" if run.api.call("GET", f"/api/v1/namespaces/{namespace}")[0] == 404 else f"{namespace} still exists",
                    deadline, POLL_NAMESPACE_S)
        progress.reach(progress.pods + mix.PODS)
        if time.monotonic() > deadline:
            raise Unfinished(f"{progress.pods:,} of {progress.total:,} Pods are deleted at the time limit")

    with measured(run, progress):
        in_turns(run.namespaces, begin, finish)
    verify(run, "delete", lambda namespace: mix.leftovers(run.api, namespace))


@contextlib.contextmanager
def timed(run: Run, phase: str) -> Iterator[Callable[[str], None]]:
    """Yields a function that adds the time since the start under a name. Adds the processes' usage."""
    usage, began = Usage(run.pids), time.monotonic()

    def note(name: str) -> None:
        run.add(phase, {name: time.monotonic() - began})
        log(f"{phase}: {name} {run.out[f'{phase}.{name}']:.1f}")

    try:
        yield note
    finally:
        run.add(phase, usage.stop(0) | {"pods": mix.PODS * len(run.namespaces)})


def stop_control_plane(run: Run, deadline: float) -> None:
    """Ends the components in the order of `kubus up --restart`. The supervisor is suspended meanwhile, and then starts them all again."""
    pids = run.plane.pids()
    supervisor = pids.pop("supervisor")
    del pids["hollow"]
    os.kill(supervisor, signal.SIGSTOP)
    try:
        for name, pid in reversed(pids.items()):
            os.kill(pid, run.stop_signal)
            await_right(lambda: f"{name} doesn't stop" if is_running(pid) else "", deadline, 0.005)  # noqa: B023
    finally:
        os.kill(supervisor, signal.SIGCONT)


def restart(run: Run) -> None:
    name, deadline = "after-restart", run.deadline()

    def create() -> str:
        mix.apply(run.api, mix.deployment("default", name, NEW_REPLICAS, mix.FIRST_IMAGE))
        return ""

    def lacking(counts: Callable[[Json], bool]) -> str:
        have = sum(map(counts, mix.items(run.api, path_of("pods", "default"))))
        return "" if have == NEW_REPLICAS else f"the new Deployment has {have} of {NEW_REPLICAS} Pods"

    def ask_outline(note: Callable[[str], None]) -> None:
        overview = "/history/v1/overview?programs=true&partial=true"  # as the dashboard asks
        await_right(lambda: "" if run.api.must("GET", overview)["groups"] else "the overview is empty", deadline)
        note("outline_s")

    with timed(run, "restart") as note, concurrent.futures.ThreadPoolExecutor(1) as dashboard:
        stop_control_plane(run, deadline)
        note("stopped_s")
        outline = dashboard.submit(ask_outline, note)
        await_right(create, deadline)
        note("applied_s")
        await_right(lambda: lacking(lambda _: True), deadline)
        note("pods_s")
        await_right(lambda: lacking(mix.is_ready), deadline)
        note("ready_s")
        outline.result()
    run.api.must("DELETE", path_of("deployments", "default", name))
    verify_pods(run, "restart")


def lose_zone(run: Run) -> None:
    zone = run.zone
    assert zone
    names = zone.names

    def count(endpoint_slice: Json) -> dict[str, int]:
        meta = endpoint_slice["metadata"]
        if meta["namespace"] == "default":
            return {}
        ready = mix.ready_endpoints(endpoint_slice)
        inside = sum(endpoint["nodeName"] in names for endpoint in ready)
        service = f"{meta['namespace']}/{meta['labels']['kubernetes.io/service-name']}"
        return {"inside": inside, "outside": len(ready) - inside, f"inside {service}": inside, f"outside {service}": len(ready) - inside}

    with Tally(run.api, path_of("endpointslices"), count) as tally:
        time.sleep(REST_S)
        with tally.changed:
            before = Counter(tally.sums)
        if not before["inside"] or before["inside"] + before["outside"] != mix.SERVED_PODS * len(run.namespaces):
            raise Unfinished(f"before the loss, Services name {before['inside']} Pods in the zone and {before['outside']} others")
        # A Service keeps its last ready endpoints until their nodes are NotReady.
        last = [key for key, n in before.items() if n and key.startswith("inside ") and not before[key.replace("inside", "outside", 1)]]
        run.add("zone", {"nodes": zone.size, "endpoints": before["inside"], "services_only_there": len(last)})
        with timed(run, "zone") as note, zone.dead():
            deadline = run.deadline()
            for name, done in (("first_s", lambda sums: sums["inside"] < before["inside"]),
                               ("other_services_s", lambda sums: sums["inside"] == sum(sums[key] for key in last)),
                               ("loss_s", lambda sums: sums["inside"] == 0)):
                reached = tally.wait(done, deadline)
                run.add("zone", {"endpoints_left": tally.sums["inside"]})
                if not reached:
                    raise Unfinished(f"Services still name {tally.sums['inside']} Pods of the dead nodes at the time limit")
                note(name)
            if tally.sums["outside"] < before["outside"]:
                raise Unfinished(f"Services lost {before['outside'] - tally.sums['outside']} Pods of living nodes")
        began = time.monotonic()
        if not tally.wait(lambda sums: sums["inside"] + sums["outside"] == mix.SERVED_PODS * len(run.namespaces), run.deadline()):
            raise Unfinished("Services don't name all Pods again after the zone's return")
        run.add("zone", {"return_s": time.monotonic() - began})
    verify_pods(run, "zone")


PHASES = {"start": start, "restart": restart, "zone": lose_zone, "update": update, "delete": delete}
