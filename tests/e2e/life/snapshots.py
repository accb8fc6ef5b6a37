"""The steps for a database in the class `snapshots`, and the judgement of outcome 8."""
import contextlib
import itertools
import json
import os
import signal
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import moves
import restores
from cluster import Cluster, Snapshot
from database import CLAIM, manifests, query
from lab import Failure, Machine, host, wait_for
from outages import NOTICE_SECONDS

MOMENTS = ("stopping", "set-aside", "recorded", "swapped", "succeeded")
MAX_KEPT = 6  # of both reasons together, which is below the limit for each
markers = itertools.count(-1, -1)


def ready(c: Cluster) -> set[str]:
    return {one["metadata"]["name"] for one in c.get("localsnapshots -n shop")["items"] if one["status"]["phase"] == "Ready"}


def usable(c: Cluster) -> list[Snapshot]:
    """Returns the snapshots that lie beside the database's present files."""
    return [one for one in c.snapshots if one.volume == c.volume]


def set_aside(c: Cluster) -> list[Snapshot]:
    return [one for one in usable(c) if one.is_set_aside]


def check_kept(c: Cluster) -> None:
    wanted = {one.name for one in usable(c)}
    wait_for(f"outcome 8: not all of the snapshots {', '.join(wanted)} are Ready", lambda: wanted <= ready(c), 60)


def keep(c: Cluster, snapshot: Snapshot) -> None:
    c.snapshots.append(snapshot)
    if len(c.snapshots) > MAX_KEPT:
        c.kubus(f"delete localsnapshot {c.snapshots.pop(0).name} -n shop --ignore-not-found")


def take(c: Cluster) -> None:
    before = c.rows()
    output = c.kubus(f"volume snapshot {CLAIM} -n shop").out
    after = c.rows()
    keep(c, Snapshot(next(name for name in ready(c) if name in output), c.volume, before, after))


def choose(c: Cluster) -> Snapshot:
    if not usable(c):
        take(c)
    return c.random.choice(usable(c))


@contextlib.contextmanager
def judged_revert(c: Cluster, snapshot: Snapshot) -> Iterator[Callable[[], dict[str, Any]]]:
    """Yields a function that returns the status of the revert, which the caller starts.

    The present files get a marker first. The writer sees it with each row, so it knows which files have acknowledged that row."""
    check_kept(c)
    earlier, marker = c.names("volumereverts -n shop"), next(markers)

    def status() -> dict[str, Any]:
        return next(one["status"] for one in c.get("volumereverts -n shop")["items"] if one["metadata"]["name"] not in earlier)

    query(c.first.address, f"insert into orders values ({marker})")
    wait_for("the writer doesn't see the marker", lambda: marker in c.writer.lowest.copy().values())
    before = c.rows()
    c.writer.accept_loss(frozenset())  # until the exact rows are known
    yield status
    wait_for("outcome 8: the revert doesn't end", lambda: status()["phase"] in ("Succeeded", "Failed"))
    if (end := status())["phase"] == "Failed":
        raise Failure(f"outcome 8: the revert has failed: {end}")
    after, seen = c.rows(), c.writer.lowest.copy()
    marked = {row for row, lowest in seen.items() if lowest == marker}
    first, last = min(marked), max(marked)
    if extra := {row for row in after if row <= last} - snapshot.possible:
        raise Failure(f"outcome 8: {len(extra)} rows that {snapshot.name} lacks have outlasted the revert, from {min(extra)} to {max(extra)}")
    c.writer.accept_loss(snapshot.required | {row for row in seen if row > first} - marked)  # the administrator has requested it
    c.check_rows()
    unanswered = set(range(max(after))) - set(seen)
    keep(c, Snapshot(end["setAside"], c.volume, before | marked, before | marked | unanswered, is_set_aside=True))
    c.lab.note(f"the revert has set {len((before | marked) - after)} rows aside")


def revert_to(c: Cluster, snapshot: Snapshot) -> None:
    with judged_revert(c, snapshot):
        c.kubus(f"volume revert {CLAIM} -n shop --to {snapshot.name}")


def revert(c: Cluster) -> None:
    revert_to(c, choose(c))


def undo_revert(c: Cluster) -> None:
    revert_to(c, set_aside(c)[-1])


def stop_at_change(process: int, read: Callable[[], object], before: object) -> None:
    """These moments last for milliseconds, which is less than a power cut takes."""
    deadline = time.monotonic() + 90
    while read() == before:
        if time.monotonic() > deadline:
            raise Failure("outcome 4: the moment for the power cut doesn't come")
        time.sleep(0.0005)
    os.kill(process, signal.SIGSTOP)


def cut_power(c: Cluster, machine: Machine) -> None:
    """Also proves that the pool loses what wasn't synced."""
    content = os.urandom(1 << 16)
    machine.power_off(last_write=lambda: (machine.pool / "unsynced").write_bytes(content))
    machine.power_on()
    c.start([machine])
    wait_for("outcome 4: the pool isn't mounted", (machine.pool / "volumes").exists)
    if (file := machine.pool / "unsynced").exists() and file.read_bytes() == content:
        raise Failure("the power cut has kept a write to the pool that wasn't synced, so the step tests too little")
    file.unlink(missing_ok=True)


def revert_with_power_cut(c: Cluster, moment: str = "") -> None:
    """The same revert must succeed. Its undo then shows that it has set all rows aside."""
    moment, snapshot, machine = moment or c.random.choice(MOMENTS), choose(c), restores.volume_machine(c)
    kubelet, files = machine.process_of("kubelet"), moves.directory(c, machine)
    # Each subvolume has its own device number.
    read = {"set-aside": lambda: set(machine.pool.glob(f"snapshots/*/{files.name}")), "recorded": lambda: set(machine.pool.glob("snapshots/*/record.json")),
            "swapped": lambda: files.stat().st_dev}.get(moment)
    with judged_revert(c, snapshot) as status:
        before = read and read()
        os.kill(kubelet, signal.SIGSTOP)
        c.kubus(f"volume revert {CLAIM} -n shop --to {snapshot.name} --no-wait")
        if moment != "stopping":
            os.kill(kubelet, signal.SIGCONT)
        if read:
            stop_at_change(kubelet, read, before)
        if moment == "succeeded":
            wait_for("outcome 8: the revert doesn't succeed", lambda: status()["phase"] == "Succeeded")
        print(f"    the power fails at the moment {moment}, in the phase {status()['phase']}", flush=True)
        cut_power(c, machine)
    with judged_revert(c, c.snapshots[-1]):
        c.kubus("undo last --with-data -n shop --yes")


def full_pool(c: Cluster) -> None:
    """A file of the administrator takes all room, and is deleted. A Problem must open, and the user's snapshots must stay."""
    choose(c)
    machine = restores.volume_machine(c)
    with (file := machine.pool / "download").open("wb") as ballast:
        for size in (64 << 20, 1 << 20, 4096):
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(ballast.fileno(), file.stat().st_size, size)
    c.lab.note(f"the pool of {machine.name} is full")
    c.writer.error, c.observers.starved = "", "database"
    wait_for("the database doesn't notice the full pool, so the step tests too little", lambda: c.writer.error, 60)
    wait_for("outcome 8: a full pool has no Problem", lambda: "NodeFull" in c.kubus("get clusterproblems", quiet=True).out, 90)
    c.observers.watch(NOTICE_SECONDS)
    file.unlink()
    host("sync", "--file-system", machine.pool)
    c.lab.note(f"the pool of {machine.name} has room again")
    c.observers.starved = ""
    check_kept(c)


def convert(c: Cluster) -> None:
    """Converts the claim to `local` and back, perhaps on other machines. The manifests must fit it again."""
    for name in ("local", "snapshots"):
        moves.move_to(c, c.random.choice([restores.volume_machine(c), *c.machines]), name)
        if c.get(f"pvc {CLAIM} -n shop")["spec"]["storageClassName"] != name:
            raise Failure(f"outcome 4: the claim lacks the class {name}")
    c.apply(manifests(c.has_pools), "--dry-run=server")


def convert_with_power_cut(c: Cluster) -> None:
    """In both directions, the power fails when the old files are fenced, or when the copy is verified."""
    machine = restores.volume_machine(c)
    for name, prefix, verified in zip(("local", "snapshots"), ("pool@", ""), c.random.sample([False, True], 2)):
        moves.free_shares(c)
        host("rm", "-rf", moves.directory(c, machine, name))  # a restore can have left it
        mark, kubelet = machine.state / f"kubelet/volumes/{prefix}{c.volume[0]}.kubus-mark", machine.process_of("kubelet")
        move = c.kubus(f"volume move {CLAIM} -n shop --class {name} --no-wait").out.split()[0]
        stop_at_change(kubelet, partial(has_mark, mark, verified), False)
        print(f"    the power fails in the phase {c.get(f'{move} -n shop')['status']['phase']}", flush=True)
        cut_power(c, machine)
        c.kubus(f"wait {move} -n shop --for jsonpath={{.status.phase}}=Succeeded --timeout 3m")
        c.check_rows()


def has_mark(file: Path, verified: bool) -> bool:
    mark = json.loads(file.read_text()) if file.exists() else {}
    return mark.get("state") == "fenced" and (mark["verified"] or not verified)
