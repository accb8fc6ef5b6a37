"""The faults of `failovers`, and their verdicts."""
import contextlib
import itertools
import math
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import clients
import copies
from copies import Json
from database import CLAIM, READ_ROWS
from lab import Failure, Machine, host
from trio import Trio

LIMITS = {"two_writers_s": 0, "lost_s": copies.LEASE_SECONDS, "site_back_s": 30}
HOLD_SECONDS = 30  # a failover would have begun by then
LINGER_SECONDS = 6  # the time in which the old source's clients can show a gap in the fence
CONTROL_PLANE = ("store", "nats-server", "gateway", "scheduler", "controllers")


def descendants(process: int) -> list[int]:
    found = []
    for file in Path(f"/proc/{process}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            found += [one for child in map(int, file.read_text().split()) for one in (child, *descendants(child))]
    return found


@contextlib.contextmanager
def stopped(processes: list[int]) -> Iterator[None]:
    def send(number: int) -> None:
        for process in processes:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, number)

    send(signal.SIGSTOP)
    yield
    send(signal.SIGCONT)


@contextlib.contextmanager
def power_cut(t: Trio, machine: Machine) -> Iterator[None]:
    machine.power_off()
    yield
    t.boot(machine)


@contextlib.contextmanager
def partition(_: Trio, machine: Machine) -> Iterator[None]:
    """The machine's link keeps its carrier."""
    host("ip", "link", "set", machine.name, "nomaster")
    yield
    host("ip", "link", "set", machine.name, "master", "lan")


@contextlib.contextmanager
def dead_disk(t: Trio, machine: Machine) -> Iterator[None]:
    t.save_logs(machine)
    machine.drive.fail()
    yield
    machine.power_off()
    t.boot(machine)


@contextlib.contextmanager
def stopped_kubelet(_: Trio, machine: Machine) -> Iterator[None]:
    with stopped([machine.process_of("kubelet")]):
        yield


@contextlib.contextmanager
def flushed_ruleset(t: Trio, machine: Machine) -> Iterator[None]:
    """The kubelet is stopped, so it can't repair anything."""
    with partition(t, machine), stopped_kubelet(t, machine):
        machine.run("nft", "flush", "ruleset")
        yield


@contextlib.contextmanager
def paused_machine(t: Trio, machine: Machine) -> Iterator[None]:
    """Its clients aren't children of its first process, so they go on, and their requests wait for the database."""
    with stopped(descendants(machine.init)), partition(t, machine):
        yield


@contextlib.contextmanager
def stopped_stores(t: Trio, _: Machine) -> Iterator[None]:
    with stopped([machine.process_of("store") for machine in t.machines]):
        yield


@contextlib.contextmanager
def stopped_control_plane(t: Trio, _: Machine) -> Iterator[None]:
    with stopped([machine.process_of(name) for machine in t.machines for name in CONTROL_PLANE]):
        yield


@contextlib.contextmanager
def bulk_import(t: Trio) -> Iterator[None]:
    """Writes up to 8 MiB a second, and as much to the log. That is more than the standby's link carries, so rounds get slow."""
    done = threading.Event()
    batches: list[float] = []

    def insert() -> None:
        while not done.wait(-time.time() % 0.5):
            with contextlib.suppress(Failure, OSError):
                t.query(("truncate bulk;" if len(batches) % 32 == 0 else "") + "insert into bulk select repeat(md5(n::text), 32) from generate_series(1, 3600) n")
                batches.append(time.time())

    host("tc", "qdisc", "add", "dev", t.standby.name, "root", "tbf", "rate", "100mbit", "burst", "256kb", "latency", "20ms")
    (thread := threading.Thread(target=insert, daemon=True)).start()
    time.sleep(t.random.uniform(3, 15))
    yield
    done.set()
    thread.join()
    t.lab.note(f"the import has written {4 * len(batches)} MiB")
    if not batches:
        raise Failure("the import has written nothing")
    host("tc", "qdisc", "replace", "dev", t.standby.name, "root", "pfifo")  # after a boot, there is none to delete
    host("tc", "qdisc", "delete", "dev", t.standby.name, "root")


class Fault(NamedTuple):
    hold: Callable[[Trio, Machine], contextlib.AbstractContextManager[None]]  # its end is the repair
    victim: str  # "source", "standby" or ""
    leads: bool = False  # whether the victim leads the store
    imports: bool = False


def title(fault: Fault) -> str:
    words = ["standby" * (fault.victim == "standby"), fault.hold.__name__.replace("_", "-"), "leader" * fault.leads, "import" * fault.imports]
    return "-".join(filter(None, words))


BOTH = (False, True)
FAULTS = {title(fault): fault for fault in (
    *(Fault(hold, "source", leads) for hold in (power_cut, partition, dead_disk, stopped_kubelet, flushed_ruleset, paused_machine) for leads in BOTH),
    *(Fault(hold, "standby", leads, imports) for hold in (power_cut, partition) for leads in BOTH for imports in BOTH),
    *(Fault(hold, "", imports=imports) for hold in (stopped_stores, stopped_control_plane) for imports in BOTH))}


def pick(t: Trio, count: int) -> list[str]:
    return list(itertools.islice(itertools.cycle(t.random.sample(list(FAULTS), len(FAULTS))), count))


def elect(t: Trio, machine: Machine, leads: bool) -> None:
    """Restarts the store's leader until the machine leads, or until it doesn't."""
    for _ in range(30):
        if ((leader := t.leader()) is machine) == leads:
            return
        t.restart(leader, "store", t.random.choice([signal.SIGTERM, signal.SIGKILL]))
    raise Failure(f"{machine.name} isn't elected")


def await_moment(t: Trio, after_round: bool) -> None:
    """The source records a round before it renews its lease, so only the lease shows the round's end."""
    if not after_round:
        time.sleep(t.random.uniform(1, 1 + copies.LEASED_ROUND_SECONDS))
        return
    deadline, before = time.time() + copies.CURRENT_SECONDS, t.lease_end()
    while not before < (end := t.lease_end()) < math.inf:
        if time.time() > deadline:
            raise Failure("no round renews the lease")
        before = end
        time.sleep(0.01)


def lose_source(t: Trio, fault: Fault, since: float) -> Json:
    """The site is back when the visitor and the other machines' clients of the Service have written to the new server."""
    old, needed = t.server, {"switch"} | {machine.name for machine in t.machines if machine is not t.source}

    def returns() -> dict[str, float]:
        return {ack.machine: ack.time for ack in reversed(t.log.since(began)) if ack.server != old and ack.machine in needed}

    began = time.time()
    with fault.hold(t, t.source):
        while len(returns()) < len(needed) and time.time() < began + 120:
            time.sleep(0.5)
        if len(back := returns()) < len(needed):
            t.note_state()
        time.sleep(LINGER_SECONDS)
    if not back:
        return {"violations": ["no other server acknowledges within 120 s"]}
    t.source = t.standby
    aside = copies.take_rows_set_aside(t.admin, t.pair)
    acks = t.log.since(since)
    lost = {ack.row for ack in acks} - set(map(int, t.query(READ_ROWS)))
    overlap, move = clients.overlap(acks, old), t.get("volumemoves")["items"][0]
    figures = {"site_back_s": max(back.get(name, time.time()) for name in needed) - began, "database_back_s": min(back.values()) - began,
               "lost_s": clients.lost_seconds(acks, old, lost), "lost_rows": len(lost), "two_writers_s": max(0, overlap), "margin_s": -overlap}
    violations = [f"{name} is over {limit}" for name, limit in LIMITS.items() if figures[name] > limit]
    if lost - aside:
        violations.append(f"the set-aside snapshot lacks {len(lost - aside)} lost rows")
    if not move["spec"].get("failover", {}).get("automatic"):
        violations.append("the move isn't an automatic failover")
    if any(ack.row in lost and ack.time < copies.seconds(move["status"]["copy"]["time"]) for ack in acks):
        violations.append("a row from before the copy's time is lost")
    return figures | {"violations": violations}


def keep_source(t: Trio, fault: Fault) -> Json:
    """The repair is judged too."""
    began = time.time()
    with bulk_import(t) if fault.imports else contextlib.nullcontext(), fault.hold(t, t.standby):
        state = {"fault_at": time.time() - began}
        time.sleep(HOLD_SECONDS)
    t.leader()
    time.sleep(LINGER_SECONDS)
    figures = t.pauses(t.log.since(began), [machine for machine in t.machines if not (fault.victim and machine is t.standby)], began, time.time())
    return state | figures | {"violations": t.judge_continuity(figures)}


def run(t: Trio, names: list[str], after_round: bool) -> Iterator[Json]:
    """Yields the result of each fault. Raises a Failure if the cluster doesn't recover."""
    t.settle()
    for name in names:
        fault, since = FAULTS[name], time.time()
        t.admin = next(machine for machine in t.machines if machine not in (t.source, t.standby))
        if fault.victim:
            elect(t, t.source if fault.victim == "source" else t.standby, fault.leads)
            t.settle()
        await_moment(t, after_round)
        t.lab.note(f"== {name}, with {CLAIM} on {t.source.name} and its standby on {t.standby.name}")
        result: Json = {"fault": name, "began": time.strftime("%T"), "source": t.source.name, "standby": t.standby.name}
        try:
            result |= lose_source(t, fault, since) if fault.victim == "source" else keep_source(t, fault)
            t.settle()
        except (Failure, OSError) as error:
            yield result | {"violations": [*result.get("violations", []), str(error)]}
            raise
        yield result
