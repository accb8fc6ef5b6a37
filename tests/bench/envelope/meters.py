"""Observes a cluster while it works: its objects, its processes, and the writes of another client."""
import contextlib
import http.client
import json
import multiprocessing
import os
import pathlib
import re
import signal
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection
from typing import Self

from tests.kubernetes.twin.api import Api, Broken, Json

Figures = dict[str, float]

API_ERRORS = (Broken, OSError, http.client.HTTPException, json.JSONDecodeError)
SAMPLE_S = 0.5
BATCH_S, IDLE_S = 0.025, 0.002
WRITE_EVERY_S = 0.2
FAILED_WRITE_S = 60.0  # the timeout of a write, and the time that a failed one counts as
# Their memory isn't that of the control plane.
OUTSIDE = ("hollow", "hollow-zone", "stand-in", "client", "writer")


def in_batches(events: Iterator[Json]) -> Iterator[Json]:
    """Pauses after an event that it had to wait for. Waking up for each event costs more than parsing it."""
    asked = time.monotonic()
    for event in events:
        waited = time.monotonic() - asked
        yield event
        if waited > IDLE_S:
            time.sleep(BATCH_S)
        asked = time.monotonic()


class Tally:
    """Follows a resource with a watch, and keeps the sums of what `count` returns for each object."""

    def __init__(self, api: Api, path: str, count: Callable[[Json], dict[str, int]], on_change: Callable[[Counter[str]], None] = lambda _: None) -> None:
        self.api, self.path, self.count, self.on_change = api, path, count, on_change
        self.sums: Counter[str] = Counter()
        self.counts: dict[str, dict[str, int]] = {}  # by uid
        self.changed = threading.Condition()
        self.closed = False
        threading.Thread(target=self.follow, args=(self.load(),), daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.closed = True  # the watch ends with its next event

    def load(self) -> str:
        listed = self.api.must("GET", self.path)
        with self.changed:
            self.sums.clear()
            self.counts.clear()
            for item in listed["items"] or []:
                self.put(item, self.count(item))
            self.on_change(self.sums)
            self.changed.notify_all()
        return str(listed["metadata"]["resourceVersion"])

    def put(self, item: Json, counts: dict[str, int]) -> bool:
        before = self.counts.get(item["metadata"]["uid"], {})
        if counts == before:
            return False
        self.counts[item["metadata"]["uid"]] = counts
        self.sums.subtract(before)
        self.sums.update(counts)
        return True

    def follow(self, version: str) -> None:
        """Lists the objects again if the watch breaks."""
        while not self.closed:
            try:
                for event in in_batches(self.api.changes(self.path, version or self.load())):
                    if self.closed:
                        return
                    with self.changed:
                        if self.put(event["object"], {} if event["type"] == "DELETED" else self.count(event["object"])):
                            self.on_change(self.sums)
                            self.changed.notify_all()
            except API_ERRORS:
                version = ""
                time.sleep(1)

    def wait(self, done: Callable[[Counter[str]], bool], deadline: float) -> bool:
        with self.changed:
            return self.changed.wait_for(lambda: done(self.sums), deadline - time.monotonic())


def stat_of(pid: int) -> list[str]:
    """Returns the fields of /proc/PID/stat from the state on."""
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()


def is_running(pid: int) -> bool:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return stat_of(pid)[0] != "Z"
    return False


class Usage:
    """Samples the processor time and the anonymous memory of processes, which may restart meanwhile."""

    def __init__(self, pids: Callable[[], dict[str, int]]) -> None:
        self.pids = pids
        self.ticks: dict[tuple[str, int], int] = {}
        self.peak_bytes: Counter[str] = Counter()
        self.plane_bytes = self.peak_plane_bytes = 0
        self.sample()
        self.first_ticks = dict(self.ticks)
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while not self.stopped.wait(SAMPLE_S):
            self.sample()

    def sample(self) -> None:
        plane_bytes = 0
        for name, pid in self.pids().items():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                self.ticks[name, pid] = sum(map(int, stat_of(pid)[11:13]))
                status = pathlib.Path(f"/proc/{pid}/status").read_text()
                size = 1024 * sum(map(int, re.findall(r"^(?:RssAnon|RssShmem|VmSwap):\s+(\d+)", status, re.MULTILINE)))
                self.peak_bytes[name] = max(self.peak_bytes[name], size)
                plane_bytes += 0 if name in OUTSIDE else size
        self.plane_bytes, self.peak_plane_bytes = plane_bytes, max(self.peak_plane_bytes, plane_bytes)

    def stop(self, pods: int) -> Figures:
        """Returns the processor time for each of these Pods, or in seconds if there are none."""
        self.stopped.set()
        self.thread.join()
        self.sample()
        out = {"control_plane_gb.peak": self.peak_plane_bytes / 1e9, "control_plane_gb.end": self.plane_bytes / 1e9}
        out |= {f"peak_mb.{name}": size / 1e6 for name, size in self.peak_bytes.items()}
        unit, factor = ("cpu_ms_per_pod", 1000 / pods) if pods else ("cpu_s", 1)
        for (name, pid), ticks in self.ticks.items():
            spent = factor * (ticks - self.first_ticks.get((name, pid), 0)) / os.sysconf("SC_CLK_TCK")
            for key in (f"{unit}.{name}", f"{unit}.total"):
                out[key] = out.get(key, 0) + spent
        return out


@contextlib.contextmanager
def child_process(work: Callable[[Connection], None]) -> Iterator[tuple[int, Connection]]:
    """Runs `work` in a process and session of its own. Yields the pid and a connection to it. `work` must be picklable."""
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe()
    process = context.Process(target=run_child, args=(work, theirs))
    process.start()
    theirs.close()
    assert process.pid
    try:
        yield process.pid, ours
    finally:
        os.kill(process.pid, signal.SIGKILL)
        process.join()


def run_child(work: Callable[[Connection], None], parent: Connection) -> None:
    os.setsid()
    with contextlib.suppress(EOFError):  # the parent has ended
        work(parent)


def connect(folder: pathlib.Path, server: str) -> Api:
    return Api(int(server.rsplit(":", 1)[1]), folder / "admin.crt", folder / "admin.key")


def write_on_request(folder: pathlib.Path, server: str, parent: Connection) -> None:
    """Creates ConfigMaps from one message of the parent to the next, and then sends the seconds that each took.

    Each write has a new connection, like a person's command. It starts on time even while earlier ones wait, so a pause counts in full.
    """
    api = connect(folder, server)

    def write(seconds: list[float]) -> None:
        began, status = time.monotonic(), 0
        with contextlib.suppress(*API_ERRORS), contextlib.closing(api.connect(FAILED_WRITE_S)) as connection:
            connection.request("POST", "/api/v1/namespaces/default/configmaps", b'{"metadata": {"generateName": "probe-"}}',
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            response.read()
            status = response.status
        seconds.append(time.monotonic() - began if status == 201 else FAILED_WRITE_S)

    while parent.recv():
        seconds: list[float] = []
        threads = []
        while not parent.poll(WRITE_EVERY_S):
            threads.append(threading.Thread(target=write, args=(seconds,), daemon=True))
            threads[-1].start()
        parent.recv()
        for thread in threads:
            thread.join()
        parent.send(seconds)


def write_figures(seconds: list[float]) -> Figures:
    ms = sorted(1000 * s for s in seconds)
    out: Figures = {"writes": len(ms), "failed_writes": seconds.count(FAILED_WRITE_S)}
    return out | ({"write_ms.p50": ms[len(ms) // 2], "write_ms.p99": ms[len(ms) * 99 // 100], "write_ms.max": ms[-1]} if ms else {})


def disk_bytes(folder: pathlib.Path) -> int:
    total = 0
    for path in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += 512 * path.stat().st_blocks
    return total
