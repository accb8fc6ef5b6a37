"""The soak of `failovers`: restarts that must cause neither a failover nor a long pause."""
import json
import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from copies import Json
from lab import Failure, Machine, wait_for
from trio import Trio

WATCH_SECONDS = 20  # longer than a lease


def keep_disk_busy(file: Path, mebibytes: int) -> None:
    """Writes and syncs that much each second."""
    block = os.urandom(1 << 20)
    while True:
        with file.open("wb") as out:
            for _ in range(mebibytes):
                out.write(block)
            os.fsync(out.fileno())
        time.sleep(-time.time() % 1)


def status(machine: Machine) -> Json:
    return json.loads((machine.state / "run/status.json").read_text())


def stop_and_start(machine: Machine) -> None:
    """Does what `systemctl restart kubus` does."""
    supervisor = status(machine)["pid"]
    machine.run("kill", supervisor)
    wait_for("the supervisor doesn't end", lambda: not Path(f"/proc/{machine.init}/root/proc/{supervisor}").exists())
    machine.run("kubus", "up", "--wait", 120)


def all_restarts(t: Trio) -> Iterator[tuple[Machine, str, Callable[[], object]]]:
    """Yields each restart on each machine once, and then again in another order."""
    while True:
        actions: list[tuple[Machine, str, Callable[[], object]]] = []
        for machine in t.machines:
            actions += [(machine, "up --restart", partial(machine.run, "kubus", "up", "--restart", "--wait", 120)), (machine, "stop and start", partial(stop_and_start, machine))]
            actions += [(machine, f"{number.name} {one['name']}", partial(t.restart, machine, one["name"], number))
                        for one in status(machine)["components"] for number in (signal.SIGTERM, signal.SIGKILL)]
        yield from t.random.sample(actions, len(actions))


def soak(t: Trio, minutes: float, processors: int, disk_mebibytes: int) -> Iterator[Json]:
    """Yields the result of each restart. Their periods leave no gap, and a violation doesn't end the soak."""
    for _ in range(processors):
        subprocess.Popen(["sh", "-c", "while :; do :; done"])  # ends with the lab's namespaces
    if disk_mebibytes:
        threading.Thread(target=keep_disk_busy, args=[t.lab.work / "load", disk_mebibytes], daemon=True).start()
    t.settle()
    began, end = time.time(), time.time() + minutes * 60
    for machine, name, action in all_restarts(t):
        result: Json = {"restart": name, "machine": machine.name, "role": {t.source: "source", t.standby: "standby"}.get(machine, "third")}
        violations = []
        try:
            result["leads"] = t.leader() is machine
            action()
            time.sleep(WATCH_SECONDS)
        except (Failure, OSError) as error:
            violations.append(str(error))
        # The period ends at an acknowledgement, so no pause is split between two.
        acks = t.log.since(began)
        ended = acks[-1].time if acks else time.time()
        result |= t.pauses(acks, t.machines, began, ended)
        try:
            violations += t.judge_continuity(result)
            t.settle()
        except (Failure, OSError) as error:
            violations.append(str(error))
        yield result | {"commits_per_s": len(acks) / (ended - began), "violations": violations}
        if (began := ended) > end:
            return
