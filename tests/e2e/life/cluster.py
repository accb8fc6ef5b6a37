"""The cluster under test, what its administrator knows about it, and the actions that several procedures share."""
import contextlib
import json
import random
import shlex
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from database import CLAIM, POD, READ_ROWS, WORKLOAD, Writer, manifests, query
from lab import DAY, HERE, Failure, Lab, Machine, Result, wait_for

KEEP_VOLUME_SECONDS = DAY


@dataclass(frozen=True)
class Deletion:
    """The deletion of the database's claim, which hasn't been undone yet."""

    target: str  # for `kubus undo`
    kept_since: float
    announced: bool


class Cluster:
    def __init__(self, lab: Lab, image: Path, days: list[int]):
        self.lab, self.image = lab, image
        self.days = days  # the lengths of the pauses that the clock still has room for
        self.random = random.Random()  # seeded for each step
        self.first = lab.new_machine()
        self.workers: list[Machine] = []
        self.safe = lab.work / "safe"  # the saved keys
        self.keys_saved_at = 0.0
        self.deletion: Deletion | None = None
        self.volume = ("", "")  # the database's PersistentVolume and node
        self.scheduled = False
        self.backups: list[Any] = []  # of backups.Backup, oldest first
        self.granted: dict[Any, Any] = {}  # the credentials.Credential that is in use, by the function that creates it
        self.ended: list[Any] = []  # of credentials.Credential
        self.writer = Writer(lab.now, lambda: self.first.address)
        # Earlier releases lack some options. The test runs without them, to show that it finds the faults of such a release.
        self.help = self.kubus("backup --help", quiet=True).text + self.kubus("restore --help", quiet=True).text

    @property
    def machines(self) -> list[Machine]:
        return [self.first, *self.workers]

    def kubus(self, line: str, **options: Any) -> Result:
        """Runs a command on the first machine. The administrator saves the keys when a command requests that."""
        result = self.first.run("kubus", *shlex.split(line), **options)
        if "keys aren't saved" in result.text and "--help" not in line and "--save-keys" not in line:
            self.save_keys()
        return result

    def get(self, what: str) -> Any:
        return json.loads(self.kubus(f"get {what} -o json", quiet=True).out)

    def names(self, what: str) -> list[str]:
        return [item["metadata"]["name"] for item in self.get(what)["items"]]

    def save_keys(self) -> None:
        if "--save-keys" in self.help:
            self.kubus(f"backup --save-keys {self.safe}")
        else:
            shutil.copytree(self.first.state / "pki", self.safe, dirs_exist_ok=True)
        self.keys_saved_at = self.lab.now()

    def create(self, with_worker: bool) -> None:
        self.kubus("up --ingress off")
        if with_worker:
            self.add_worker()
        self.import_image()
        self.first.run("kubectl", "create", "namespace", "shop")
        self.apply(manifests())
        self.save_keys()

    def import_image(self) -> None:
        """Imports the image, unless a machine that still exists has it."""
        sources = {name for image in self.get("images")["items"] for name in image["spec"].get("nodes", {})}
        if not sources & {machine.name for machine in self.machines}:
            self.kubus(f"image import {self.image} --timeout 3m")

    def apply(self, text: str, options: str = "", check: bool = True) -> Result:
        return self.kubus(f"apply -f - -n shop {options}", stdin=text, check=check)

    def join(self, machine: Machine) -> None:
        machine.run(*self.kubus("token create").out.split(), "--ingress", "off")

    def add_worker(self) -> Machine:
        self.workers.append(self.lab.new_machine())
        self.join(self.workers[-1])
        return self.workers[-1]

    def start(self, machines: list[Machine]) -> None:
        for machine in machines:
            machine.run("kubus", "up")

    def stop(self) -> None:
        for machine in reversed(self.machines):
            machine.run("kubus", "down")

    def pass_days(self) -> None:
        """The cluster must be stopped: programs read the clock's offset at their start."""
        self.lab.note(f"{self.days[0]} days pass")
        self.lab.days_behind -= self.days.pop(0)

    def remove_lost(self, name: str) -> None:
        self.kubus(f"node remove {name} --lost")
        self.delete_orphaned_pod()

    def delete_orphaned_pod(self) -> None:
        """Saves the minute after which the Pods of a deleted node are collected."""
        for pod in self.get("pods -A")["items"]:
            if (node := pod["spec"].get("nodeName")) and node not in self.names("nodes"):
                self.kubus(f"delete pods -A --field-selector spec.nodeName={node} --force --ignore-not-found")

    def allow_pods_on(self, machine: Machine) -> None:
        """For a claim that the administrator moves to the first machine. It fails if there is no such taint."""
        if machine is self.first:
            self.kubus(f"taint node {machine.name} node-role.kubernetes.io/control-plane-", check=False)

    def stop_database(self) -> None:
        self.kubus(f"scale {WORKLOAD} -n shop --replicas 0")
        wait_for("the database's Pod doesn't end", lambda: POD not in self.names("pods -n shop"))

    def start_database(self) -> None:
        self.kubus(f"scale {WORKLOAD} -n shop --replicas 1")

    def files_expired(self) -> bool:
        return self.deletion is not None and self.lab.now() - self.deletion.kept_since > KEEP_VOLUME_SECONDS

    def rows(self) -> frozenset[int]:
        """Waits until the application accepts a new row, and returns all rows."""
        count = len(self.writer.acknowledged)
        for seconds in (20, 100):  # the transcript also shows the state during a slow start
            with contextlib.suppress(Failure):
                wait_for("no row", lambda: len(self.writer.acknowledged) > count, seconds)
                break
            self.lab.note(f"the writer gets: {self.writer.error}")
            self.first.run("sh", "-c", f"kubus describe pod {POD} -n shop; kubus get endpointslices -n shop; nft list ruleset", check=False)
        else:
            raise Failure(f"outcome 4: the application accepts no row: {self.writer.error}\n{self.kubus('why -A', check=False).text}")
        return frozenset(map(int, wait_for("outcome 4: the application doesn't answer", lambda: query(self.first.address, READ_ROWS))))

    def check_rows(self) -> None:
        """Judges outcome 1, and the first half of outcome 4."""
        required = self.writer.required()
        if missing := required - self.rows():
            raise Failure(f"outcome 1: {len(missing)} of {len(required)} rows are missing, from {min(missing)} to {max(missing)}")
        wait_for("outcome 4: the database isn't ready", lambda: self.kubus(f"exec {POD} -n shop -- true", quiet=True))
        self.volume = (self.get(f"pvc {CLAIM} -n shop")["spec"]["volumeName"], self.get(f"pod {POD} -n shop")["spec"]["nodeName"])

    def check_rest(self) -> None:
        """Judges the second half of outcome 4."""
        # Python's sleep fails with libfaketime.
        result = self.first.run("env", "-u", "LD_PRELOAD", HERE.parent / "rest.py", "kubus", 90, check=False, quiet=True)
        if result.code:
            raise Failure(f"outcome 4: {result.text}")
