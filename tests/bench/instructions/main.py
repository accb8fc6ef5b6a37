"""Counts the instructions that Kubus' programs execute for a create, a GET and the start of a Deployment's Pod on a simulated node.
Fails if a count is a tenth above that in counts.json. Unlike times, the counts hardly depend on the machine's load.

The programs that ship run under callgrind, and get one request at a time over HTTPS. The kernel and nats-server aren't counted.
KUBUS_BIN is the folder bin of a build, or of an installed or unpacked archive.
"""
import argparse
import contextlib
import json
import os
import pathlib
import platform
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from tests.bench import planes
from tests.bench.envelope.meters import API_ERRORS, Tally, connect
from tests.bench.planes import BIN, output
from tests.kubernetes.twin.api import Api

COUNTS = pathlib.Path(__file__).with_name("counts.json")
COUNTED = ("store", "gateway", "scheduler", "controllers", "hollow")
BUNDLE = BIN / "kubus-bundle"  # only an archive has it
LOADER_FD = 250  # as in compose/bundle/assemble.py
MAX_GROWTH = 1.1
PATIENCE_S = 120
SETTLE_S = 1.5  # the store writes its tables a second after a change
CONFIG_MAPS, DEPLOYMENTS = "/api/v1/namespaces/default/configmaps", "/apis/apps/v1/namespaces/default/deployments"


def kind_of_build() -> str:
    """Counts can be compared only within one kind."""
    if BUNDLE.exists():
        return f"archive {platform.machine()}"
    cache = dict(re.findall(r"^(\w+):\w+=(.*)", (BIN.parent / "CMakeCache.txt").read_text(), re.MULTILINE))
    compiler = "clang" if "clang" in cache["CMAKE_CXX_COMPILER"] else "gcc"
    major = output(cache["CMAKE_CXX_COMPILER"], "-dumpversion").strip().partition(".")[0]
    return f"{cache['CMAKE_BUILD_TYPE']} {compiler}-{major} {platform.machine()}"


def skip_launchers(commands: dict[str, list[str]], folder: pathlib.Path) -> None:
    """Does the work of an archive's launchers. Valgrind could follow them, but would drop the name that selects the component."""
    with open(BUNDLE / "lib/ld.so", "rb") as loader:
        os.dup2(loader.fileno(), LOADER_FD)
    os.environ["PATH"] = f"{BUNDLE / 'helpers'}:{os.environ['PATH']}"
    for name in COUNTED:
        link = folder / os.path.basename(commands[name][0])
        link.symlink_to(BUNDLE / "programs" / (BIN / link.name).resolve().name)
        commands[name][0] = str(link)


def start_counted(stack: contextlib.ExitStack, folder: pathlib.Path) -> tuple[Api, dict[str, int]]:
    """Starts a cluster to learn its commands, and then runs these again. Returns the ids of the counted processes."""
    with contextlib.ExitStack() as first:
        plane = planes.start_kubus(first, folder, "--hollow", 1, "--api-port", 0, "--bus-port", 0)
        # A component that the supervisor has forked shows its command as one word.
        commands = {name: pathlib.Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " ").split() for name, pid in plane.pids().items()}
    commands["store"] += ["--map-gib", "1"]  # valgrind has too few addresses for the default
    if BUNDLE.exists():
        skip_launchers(commands, folder)
    processes = {}
    for name in ("nats-server", *COUNTED):
        callgrind = ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--fair-sched=yes", f"--callgrind-out-file={folder}/{name}.counts"]
        with open(folder / f"{name}.log", "wb") as log:
            process = stack.enter_context(subprocess.Popen((callgrind if name in COUNTED else []) + commands[name], stdout=log, stderr=log, close_fds=False))
        stack.callback(process.kill)
        processes[name] = process
    api = connect(folder, plane.server)
    deadline = time.monotonic() + PATIENCE_S
    while True:
        with contextlib.suppress(*API_ERRORS):
            api.must("GET", CONFIG_MAPS)
            return api, {name: processes[name].pid for name in COUNTED}
        ended = [name for name, process in processes.items() if process.poll() is not None]
        if ended or time.monotonic() > deadline:
            raise SystemExit("the API doesn't answer:\n" + "".join((folder / f"{name}.log").read_text()[-1000:] for name in ended or COUNTED))
        time.sleep(0.2)


def order(pids: dict[str, int], *command: str) -> None:
    for pid in pids.values():
        output("vgdb", f"--pid={pid}", "--max-invoke-ms=10", *command)


def count(folder: pathlib.Path, pids: dict[str, int], work: str, times: int, step: Callable[[int], object]) -> dict[str, int]:
    """Returns each process's instructions for one step."""
    order(pids, "zero")
    for number in range(times):
        step(number)
    time.sleep(SETTLE_S)
    order(pids, "dump")
    out = {}
    for name in pids:
        (dump,) = folder.glob(f"{name}.counts.*")
        out[name] = int(re.findall(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[0]) // times
        dump.rename(folder / f"{work}.{name}.callgrind")
    return out


def measure(stack: contextlib.ExitStack, folder: pathlib.Path) -> dict[str, dict[str, int]]:
    api, pids = start_counted(stack, folder)
    labels = {"app": "web"}
    container = {"name": "c", "image": "x", "resources": {"requests": {"cpu": "10m", "memory": "10M"}}}
    api.must("POST", DEPLOYMENTS, {"metadata": {"name": "web"}, "spec": {
        "replicas": 0, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}})
    ready = stack.enter_context(Tally(api, DEPLOYMENTS, lambda d: {"pods": d.get("status", {}).get("readyReplicas", 0)}))

    def create(number: int) -> None:
        api.must("POST", CONFIG_MAPS, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"c{number}"}, "data": {"a": "x" * 1000}})

    def start_pod(number: int) -> None:
        api.must("PUT", f"{DEPLOYMENTS}/web/scale", {"metadata": {"name": "web"}, "spec": {"replicas": number + 2}})
        with ready.changed:
            if not ready.changed.wait_for(lambda: ready.sums["pods"] == number + 2, PATIENCE_S):
                raise SystemExit(f"Pod {number + 2} doesn't start")

    # The first of each fills caches.
    start_pod(-1)
    create(-1)
    time.sleep(SETTLE_S)
    order(pids, "instrumentation", "on")
    return {"create": count(folder, pids, "create", 1000, create),
            "get": count(folder, pids, "get", 2000, lambda number: api.must("GET", f"{CONFIG_MAPS}/c{number % 1000}")),
            "pod_start": count(folder, pids, "pod_start", 40, start_pod)}


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/bench/instructions/run", description=__doc__)
    parser.add_argument("--record", action="store_true", help="write the counts to counts.json")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER", help="a new folder for the cluster and its *.callgrind, which callgrind_annotate reads")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # stops the programs too
    recorded = json.loads(COUNTS.read_text())
    build = kind_of_build()
    if build not in recorded and not args.record:
        print(f"skipped: {COUNTS.name} has no counts for the build '{build}'")
        return 77
    with contextlib.ExitStack() as stack:
        folder = args.keep or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        os.makedirs(folder, exist_ok=not args.keep)
        counts = measure(stack, folder.absolute())
    totals = {work: sum(parts.values()) for work, parts in counts.items()}
    if args.record:
        recorded[build] = {work: round(total, -3) for work, total in totals.items()}
        COUNTS.write_text(json.dumps(recorded, indent=2) + "\n")
    grown = [work for work, total in totals.items() if total > recorded[build][work] * MAX_GROWTH]
    for work, total in totals.items():
        parts = ", ".join(f"{name} {number:,}" for name, number in counts[work].items())
        print(f"{'FAILED: ' if work in grown else ''}{work}: {total:,} instructions, {total / recorded[build][work]:.2f} times the recorded count ({parts})")
    return 1 if grown else 0


if __name__ == "__main__":
    sys.exit(main())
