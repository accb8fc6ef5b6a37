"""The procedures that move the database's volume. None of them may lose a row."""
import contextlib
import os
import re
import signal
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import backups
import machines
import restores
from cluster import Cluster
from database import CLAIM, POD
from lab import Failure, Machine, Result, host, wait_for

ROLES = ("source", "target")
# The moments of a power cut, with their phases. At `verified` only the switch is left.
MOMENTS = {"pending": "Pending", "copying": "Copying", "stopping": "Stopping", "verified": "Stopping", "succeeded": "Succeeded"}
BUDGET = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: hold}, spec: {minAvailable: 1, selector: {matchLabels: {app: postgres}}}}"


def directory(c: Cluster, machine: Machine, storage_class: str = "") -> Path:
    return (machine.pool if c.has_pools and storage_class != "local" else machine.state / "kubelet") / "volumes" / c.volume[0]


def check_runs_on(c: Cluster, machine: Machine) -> None:
    c.check_rows()
    if c.volume[1] != machine.name:
        raise Failure(f"outcome 4: the database runs on {c.volume[1]}, not on {machine.name}")


def free_shares(c: Cluster) -> None:
    if c.has_pools and len(old := [name for name in c.names("pv") if name.startswith("moved-")]) > 2:
        c.kubus(f"delete pv {' '.join(old)}")  # they keep their shares of the pools


def move(c: Cluster) -> None:
    move_to(c, machines.other_than(c, restores.volume_machine(c)))


def move_to(c: Cluster, target: Machine, storage_class: str = "") -> None:
    c.allow_pods_on(target)
    free_shares(c)
    command = f"volume move {CLAIM} -n shop --to {target.name}" + (f" --class {storage_class}" if storage_class else "")
    # A restore can have left a directory there, which a move must not overwrite.
    if "move it away first" in c.kubus(command, check=not directory(c, target, storage_class).exists()).text:
        host("rm", "-r", directory(c, target, storage_class))
        c.kubus(command)
    check_runs_on(c, target)


def move_and_undo(c: Cluster) -> None:
    """Whether an undo is refused or not, it must not return to the old files."""
    move(c)
    target = restores.volume_machine(c)
    for name in (f"pv/{c.volume[0]}", *(f"volumemove/{name}" for name in c.names("volumemoves -n shop"))):
        c.kubus(f"undo {name} -n shop --yes", check=False)
    c.kubus(f"delete pod {POD} -n shop")
    check_runs_on(c, target)


def move_and_go_back(c: Cluster) -> None:
    """Restores the objects from before a move. The database must wait until the administrator has brought its files back."""
    backups.take(c)
    backup, source, before = c.backups[-1], restores.volume_machine(c), c.volume
    move(c)
    target = restores.volume_machine(c)
    c.volume = before  # so no loss is accepted
    restores.restore_objects(c, backup)
    wait_for("outcome 1: nothing says that the files have moved", lambda: f"moved to node {target.name}" in c.kubus(f"get pod {POD} -n shop -o json", quiet=True).out, 60)
    wait_for("the database still runs on the target", lambda: target.run("pgrep", "-x", "postgres", check=False, quiet=True).code)
    source.run("kubus", "doctor", check=False)
    files = directory(c, target)
    if target in c.peers:  # it has joined again, which renames the directory
        files = max(files.parent.glob(f"{files.name}.stale-*"), key=lambda path: path.stat().st_ctime)
    copy = directory(c, source).with_suffix(".copy")  # the files must appear at once
    if c.has_pools:
        host("btrfs", "--quiet", "subvolume", "create", copy)
    host("cp", "--archive", "--no-target-directory", files, copy)
    host("rm", "-r", files)
    copy.rename(directory(c, source))
    host("sync", "--file-system", copy.parent)
    check_runs_on(c, source)


def drain(c: Cluster, machine: Machine, check: bool = True) -> Result:
    return c.kubus(f"drain {machine.name} --volumes --ignore-daemonsets --timeout 3m", check=check)


@contextlib.contextmanager
def replacement(c: Cluster) -> Iterator[tuple[Machine, Machine]]:
    """Yields the database's machine and a new one. Then it drains the old one to the new one, and removes and destroys it."""
    source = restores.volume_machine(c)
    others = [machine.name for machine in c.machines if machine is not source]
    target = c.add(c.group_of(source))
    for name in others:
        c.kubus(f"cordon {name}")
    yield source, target
    drain(c, source)
    machines.dismiss(c, source)
    if any(source.name in image["spec"].get("nodes", {}) for image in c.get("images")["items"]):
        raise Failure(f"outcome 4: downloads of images still wait for {source.name}")
    check_runs_on(c, target)
    for name in others:
        c.kubus(f"uncordon {name}")


def retire(c: Cluster) -> None:
    with replacement(c):
        pass


class HeldMove:
    """Holds the move of a drain at one moment, from outside: by a budget, a slow link to the target, or stopped controllers."""

    def __init__(self, c: Cluster, source: Machine, target: Machine):
        self.c, self.source, self.target = c, source, target
        self.earlier = c.names("volumemoves -n shop")
        self.ballast = os.urandom(4 << 20)

    def status(self) -> dict[str, Any]:
        return next((move["status"] for move in self.c.get("volumemoves -n shop")["items"] if move["metadata"]["name"] not in self.earlier), {})

    def await_report(self, state: str) -> None:
        wait_for(f"the source doesn't report {state}", lambda: self.status().get("copy", {}).get("state") == state, 60)

    def signal_controllers(self, number: signal.Signals) -> None:
        pid = re.findall(r'"name":"controllers","pid":(\d+)', (self.c.first.state / "run/status.json").read_text())[0]
        self.c.first.run("kill", f"-{number.name}", pid)

    def limit_link(self, rate: str) -> None:
        host("tc", "qdisc", "replace", "dev", self.target.name, "root", "tbf", "rate", rate, "burst", "128k", "latency", "50ms")

    def reach(self, moment: str, begin: Callable[[], object]) -> None:
        """`begin` starts the drain in the background."""
        in_last_pass = MOMENTS[moment] == "Stopping"
        if moment == "pending":
            self.signal_controllers(signal.SIGSTOP)
        if in_last_pass:
            self.c.apply(BUDGET)
            begin()
            self.await_report("Copied")
        (ballast := directory(self.c, self.source) / "ballast").write_bytes(self.ballast)
        host("sync", ballast, ballast.parent)
        if in_last_pass or moment == "copying":
            self.limit_link("2mbit")
        if in_last_pass:
            self.c.kubus("delete pdb hold -n shop")
        else:
            begin()
        wait_for(f"the move isn't {MOMENTS[moment]}", lambda: self.status().get("phase") == MOMENTS[moment], 60)
        if in_last_pass or moment == "copying":
            wait_for("the target gets no files", lambda: any(directory(self.c, self.target).glob("*ballast*")), 60)
        if moment == "verified":
            self.signal_controllers(signal.SIGSTOP)
            self.limit_link("10gbit")
            self.await_report("Verified")

    def cut_power(self, machine: Machine, moment: str) -> None:
        machine.power_off()
        status = self.status()
        self.c.lab.note(f"the move at the power cut: {status}")
        if status["phase"] != MOMENTS[moment]:
            raise Failure(f"the power cut has missed its moment: {status}")
        self.signal_controllers(signal.SIGCONT)
        if machine is not self.target:
            self.limit_link("10gbit")


def retire_with_power_cut(c: Cluster, role: str = "", moment: str = "") -> None:
    """If the other machine has the valid copy, the database must answer there before the power returns."""
    role, moment = role or c.random.choice(ROLES), moment or c.random.choice(list(MOMENTS))
    background = ThreadPoolExecutor()  # no `with`: a failure must not wait for the drain
    with replacement(c) as (source, target):
        victim, other = (source, target) if role == "source" else (target, source)
        held = HeldMove(c, source, target)
        held.reach(moment, lambda: background.submit(drain, c, source, check=False))
        held.cut_power(victim, moment)
        if moment == "verified":
            wait_for("a verified move doesn't go on", lambda: held.status()["phase"] != "Stopping")
        if other is (target if held.status()["phase"] == "Succeeded" else source):
            check_runs_on(c, other)
        victim.power_on()
        c.start([victim])
        background.shutdown()
        if (status := held.status()).get("phase") != "Succeeded":
            raise Failure(f"outcome 4: the move doesn't survive the power cut: {status}")
    ballast = directory(c, target) / "ballast"
    if ballast.read_bytes() != held.ballast:
        raise Failure("outcome 1: a file differs after the move")
    ballast.unlink()
