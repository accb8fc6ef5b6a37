"""One life: picks the steps, and judges the outcomes after each. `live` starts it as the first process of its namespaces."""
import contextlib
import random
import shutil
from collections.abc import Iterator
from pathlib import Path

import backups
import credentials
import standbys
from cluster import Cluster, Shape, Storage
from lab import Failure, Lab, Machine
from observers import ObservedFault
from sites import BLOG, SITES
from steps import STEPS, STEPS_WITH_DAYS, required_steps, stopped_parts
from verdict import long_outages


def judge(c: Cluster) -> None:
    began, now = c.lab.elapsed(), c.lab.now()
    c.observers.check()
    if not c.deletion:
        c.check_rows()
        c.lab.note("the database has its rows")
    if c.has_standby and c.joined and not c.deletion:
        standbys.await_copy(c, now)
        if c.is_automatic:
            standbys.await_armed(c)
    c.check_rest()
    c.observers.settle((BLOG,) if c.deletion else SITES, began)
    c.check_heartbeat(began)
    credentials.check(c)
    backups.listed(c)  # reads the schedule's log, which a later step can destroy


def live(c: Cluster, seed: int, count: int, names: list[str], done: list[str]) -> None:
    """Appends each step to `done` when it begins."""

    @contextlib.contextmanager
    def stage(title: str) -> Iterator[None]:
        began = c.lab.elapsed()
        c.lab.note(f"== {title}")
        yield
        judge(c)
        print(f"seed {seed} [{began:4.0f} s] {title}: {c.lab.elapsed() - began:.0f} s", flush=True)

    with stage(f"create the cluster ({c.shape.name.lower().replace('_', ' ')})"):
        c.create()
        c.granted = {create: create(c) for create in (credentials.user, credentials.join_token)}
    picker = random.Random(seed)
    required = () if names else required_steps(c, seed)
    while (owed := [name for name in required if name not in done]) or len(done) < count or c.deletion:
        possible = {name: step.weight for name, step in STEPS.items() if step.possible(c)}
        if owed and not c.deletion and picker.random() * (count - len(done)) < len(owed):
            name = picker.choice([name for name in owed if name in possible] or ["backup" if c.joined else "join"])
        elif len(done) >= count:
            name = "undo-deletion"
        else:
            name = names[len(done)] if names else picker.choices(list(possible), list(possible.values()))[0]
        done.append(name)
        if name not in possible:
            raise Failure(f"{name} isn't possible here; see its row in steps.py")
        c.random.seed(f"{seed} {len(done)}")  # so a list of the same steps repeats their choices
        c.observers.stopped = stopped_parts(c, name)
        with stage(f"{len(done)}: {name}"):
            STEPS[name].run(c)
            c.observers.starved = ""
    c.observers.stopped = frozenset()
    with stage("restore each listed backup"):
        backups.check(c, backups.restorable(c))
    outages = " and ".join(f"{c.observers.longest_outage(site).seconds:.0f} s of {site.host}" for site in SITES)
    print(f"seed {seed} passed, with {len(c.writer.acknowledged)} rows, {len(c.backups)} backups and {len(c.ended)} ended credentials; the longest outages were {outages}", flush=True)
    long, receiver = sum(len(long_outages(c.observers.visits[site][:])) for site in SITES), c.observers.receiver
    print(f"seed {seed} had {long} outages of over a minute, {len(receiver.lines)} lines in the chat and {len(receiver.heartbeats)} heartbeats", flush=True)


def note_state(c: Cluster) -> None:
    c.lab.command_seconds = 20
    for machine in c.machines:
        if machine.is_on:
            machine.run("sh", "-c", "ip -brief address; kubus status; kubus get pods -A -o wide; kubus get volumestandbys -A; kubus why -A", check=False)


def save_logs(machine: Machine, folder: Path, suffix: str = "") -> None:
    for logs in machine.disk.glob("*/logs"):
        with contextlib.suppress(OSError):  # files come and go
            shutil.copytree(logs, folder / f"{machine.name}-{logs.parent.name}{suffix}", dirs_exist_ok=True)


def main(work: Path, programs: Path, image: Path, seed: int, count: int, names: list[str], logs: Path, storage: Storage) -> int:
    # Two days end the keeping of deleted claims' files, and eight days the protection of backups after a restore.
    days = random.Random(f"{seed} days").choices([2, 2, 8], k=sum(name in STEPS_WITH_DAYS for name in names) if names else 3)
    shape = Shape(seed % 4)
    if storage == Storage.AUTOMATIC:
        days = []  # the fence uses the kernel's clock, which can't be set back for one machine
        shape = Shape.MEMBERS if shape == Shape.SINGLE else shape
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    lab = Lab(work, programs, sum(days), logs / "commands.log")
    # A power cut drops the logs' last lines too.
    lab.before_power_off = lambda machine: save_logs(machine, logs, f"-until-{lab.elapsed():.0f}s")
    c = Cluster(lab, image, days, shape, storage)
    done: list[str] = []
    try:
        live(c, seed, len(names) or count, names, done)
    except Exception as error:
        lab.note(f"FAILED: {error}")
        faults = "\n".join([str(error), *([] if isinstance(error, ObservedFault) else c.observers.faults())])
        note_state(c)
        print(f"seed {seed} FAILED: {faults}\nlogs: {logs}\nrepeat it: tests/e2e/life/live{storage.value} --seed {seed} --do {','.join(done) or 'backup'}", flush=True)
        if not isinstance(error, Failure):
            raise
        return 1
    finally:
        for machine in lab.machines:
            save_logs(machine, logs)
    return 0
