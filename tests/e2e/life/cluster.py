"""The cluster under test, what its administrator knows about it, and the actions that several procedures share."""
import contextlib
import json
import random
import shlex
import shutil
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from typing import Any

import copies
import sites
from database import CLAIM, IMAGE, POD, READ_ROWS, WORKLOAD, Writer, manifests, query
from lab import DAY, HERE, Failure, Lab, Machine, Result, wait_for
from observers import Front, Observers
from receiver import CHAT, MONITOR
from verdict import HEARTBEAT_SECONDS

KEEP_VOLUME_SECONDS = DAY
API_ADDRESS, INGRESS_ADDRESS = "10.77.0.200", "10.77.0.201"


class Shape(Enum):
    """The cluster at its creation, by the seed modulo 4."""

    SINGLE = 1  # visitors use the first machine's address
    WITH_WORKER = 2  # visitors use --ingress-address
    MEMBERS = 3  # three members; visitors use --ingress-address
    MEMBERS_AT_API_ADDRESS = 0  # three members; visitors use --api-address


class Storage(Enum):
    """Where the database has its files, with the option of `live`."""

    PLAIN = ""
    POOLS = " --pools"
    STANDBYS = " --standbys"
    AUTOMATIC = " --automatic"


@dataclass(frozen=True)
class Deletion:
    """The deletion of the database's claim, which hasn't been undone yet."""

    target: str  # for `kubus undo`
    kept_since: float
    announced: bool


@dataclass(frozen=True)
class Snapshot:
    """A snapshot of the database that the cluster must never prune."""

    name: str
    volume: tuple[str, str]
    required: frozenset[int]  # the rows that it must have
    possible: frozenset[int]  # it has no others
    is_set_aside: bool = False


class Cluster:
    def __init__(self, lab: Lab, image: Path, days: list[int], shape: Shape, storage: Storage):
        self.lab, self.shape = lab, shape
        self.has_pools, self.has_standby = storage != Storage.PLAIN, storage in (Storage.STANDBYS, Storage.AUTOMATIC)
        self.is_automatic = storage == Storage.AUTOMATIC
        self.has_restored = False
        self.node_options = ["--ingress", "on", *(["--pool", "2Gi"] if self.has_pools else [])]
        self.snapshots: list[Snapshot] = []
        self.images = {IMAGE: image, sites.IMAGE: sites.build_image(lab.work, lab.programs)}
        self.is_replicated = shape in (Shape.MEMBERS, Shape.MEMBERS_AT_API_ADDRESS)
        self.days = days  # the lengths of the pauses that the clock still has room for
        self.random = random.Random()  # seeded for each step
        self.first = lab.new_machine()  # where the administrator works
        self.peers: list[Machine] = []  # the other members
        self.workers: list[Machine] = []
        self.node_uids: dict[str, str] = {}  # of each machine's latest join
        self.safe = lab.work / "safe"  # the saved keys
        self.keys_saved_at = 0.0
        self.deletion: Deletion | None = None
        self.fenced_survivor: Machine | None = None  # it gives up its visitors
        self.volume = ("", "")  # the database's PersistentVolume and node
        self.scheduled = False
        self.backups: list[Any] = []  # of backups.Backup, oldest first
        self.granted: dict[Any, Any] = {}  # the credentials.Credential that is in use, by the function that creates it
        self.ended: list[Any] = []  # of credentials.Credential
        self.writer = Writer(lab.now, lambda sql: query(self.first.address, sql))
        # Earlier releases lack some options. The test runs without them, to show that it finds the faults of such a release.
        self.help = "".join(self.kubus(f"{verb} --help", quiet=True).text for verb in ("backup", "restore", "subscribe", "up"))
        self.has_ingress_address = shape in (Shape.WITH_WORKER, Shape.MEMBERS) and "--ingress-address" in self.help
        self.observers = Observers(lab, self.front)

    @property
    def members(self) -> list[Machine]:
        return [self.first, *self.peers]

    @property
    def joined(self) -> list[Machine]:
        return [*self.peers, *self.workers]

    @property
    def machines(self) -> list[Machine]:
        return [self.first, *self.joined]

    def front(self) -> Front:
        address, entrances = self.first.address, [self.first]
        if self.has_ingress_address:
            address, entrances = INGRESS_ADDRESS, self.machines
        elif self.is_replicated:
            address, entrances = API_ADDRESS, self.members
        return Front(address, frozenset(machine.name for machine in entrances if machine is not self.fenced_survivor), frozenset(machine.name for machine in self.machines if machine.is_started),
                     deletion.target if (deletion := self.deletion) else "")

    def kubus(self, line: str, **options: Any) -> Result:
        """Runs a command on the first machine. The administrator saves the keys when a command requests that."""
        result = self.first.run("kubus", *shlex.split(line), **options)
        self.has_restored |= line.startswith("restore /")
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

    def up_options(self) -> list[str]:
        """Returns the options of a first machine."""
        return [*self.node_options, *(["--schedulable"] if self.is_replicated else []), *(["--ingress-address", INGRESS_ADDRESS] if self.has_ingress_address else [])]

    def create(self) -> None:
        self.up(self.first, *self.up_options())
        self.add_members(f"--api-address {API_ADDRESS}")
        if self.shape == Shape.WITH_WORKER:
            self.add_worker()
            if self.is_automatic:  # it is refused on the only member
                self.add_worker()
        self.import_images()
        self.kubus(f"subscribe problems -A --slack {CHAT} --test")
        if "--heartbeat" in self.help:
            self.kubus(f"subscribe --heartbeat {MONITOR} --every {HEARTBEAT_SECONDS}s")
        for namespace, text in {"shop": manifests(self.has_pools) + sites.shop(), "blog": sites.blog(), "street": sites.street()}.items():
            self.first.run("kubectl", "create", "namespace", namespace)
            self.kubus(f"apply -f - -n {namespace}", stdin=text)
        if self.has_standby:
            self.kubus(f"annotate pvc {CLAIM} -n shop kubus.io/standby={'automatic' if self.is_automatic else 'true'}")
        if self.has_standby and not self.joined:
            self.check_rows()
            self.add_worker()
        self.save_keys()

    def import_images(self) -> None:
        """Imports each image, unless a machine that still exists has it."""
        listed = self.get("images")["items"]
        for name, archive in self.images.items():
            sources = {node for image in listed if image["spec"]["image"] == name for node in image["spec"].get("nodes", {})}
            if not sources & {machine.name for machine in self.machines}:
                self.kubus(f"image import {archive} --timeout 3m")

    def apply(self, text: str, options: str = "", check: bool = True) -> Result:
        return self.kubus(f"apply -f - -n shop {options}", stdin=text, check=check)

    def join(self, machine: Machine, options: str = "") -> None:
        """`options` are those of the token. One for the control plane is deleted afterwards, as the guide says."""
        is_member = machine in self.peers
        command = self.kubus(f"token create {'--control-plane' if is_member else ''} {options}").out.split()
        machine.is_started = True
        machine.run(*command, *self.node_options, "--wait", 120)
        self.node_uids[machine.name] = self.get(f"node {machine.name}")["metadata"]["uid"]
        if is_member:
            self.kubus(f"token delete {command[command.index('--token') + 1].partition('.')[0]}")

    def knows_join_of(self, machine: Machine) -> bool:
        """False if the restored backup is older than the machine's latest join, even if it has a Node of that name."""
        return any(node["metadata"]["uid"] == self.node_uids[machine.name] for node in self.get("nodes")["items"])

    def add(self, group: list[Machine], options: str = "") -> Machine:
        group.append(machine := self.lab.new_machine())
        self.join(machine, options)
        return machine

    def add_worker(self) -> Machine:
        return self.add(self.workers)

    def add_members(self, options: str = "") -> None:
        """Brings a replicated control plane to three members. `options` are those of the first token."""
        while self.is_replicated and len(self.members) < 3:
            self.add(self.peers, options)
            options = ""

    def group_of(self, machine: Machine) -> list[Machine]:
        return self.peers if machine in self.peers else self.workers

    def destroy(self, machine: Machine) -> None:
        machine.destroy()
        self.group_of(machine).remove(machine)

    def up(self, machine: Machine, *options: str) -> Result:
        machine.is_started = True
        return self.kubus(shlex.join(["up", *options])) if machine is self.first else machine.run("kubus", "up", *options)

    def down(self, machine: Machine, *options: str) -> None:
        machine.is_started = False
        machine.run("kubus", "down", *options)

    def start(self, machines: list[Machine]) -> None:
        """Starts all as the service does, because a member gets ready only with a majority. Then it waits for each."""
        for machine in machines:
            if not machine.is_started:
                self.up(machine, "--wait", "0")
        for machine in machines:
            self.up(machine, "--wait", "120")

    def stop(self, machines: list[Machine]) -> None:
        """Nothing is switched to a standby that is about to stop too."""
        for machine in reversed(machines):
            self.down(machine, *["--move-timeout=0"] * self.is_automatic)

    def pass_days(self) -> None:
        """The cluster must be stopped: programs read the clock's offset at their start."""
        self.lab.note(f"{self.days[0]} days pass")
        if self.deletion:
            self.snapshots.clear()  # those of a deleted namespace expire
        self.lab.days_behind -= self.days.pop(0)

    def remove_lost(self, name: str) -> None:
        self.kubus(f"node remove {name} --lost")
        self.delete_orphaned_pods()

    def delete_orphaned_pods(self) -> None:
        """Saves the minute after which the Pods of a deleted node are collected."""
        used = {pod["spec"]["nodeName"] for pod in self.get("pods -A")["items"] if pod["spec"].get("nodeName")}
        for node in sorted(used - set(self.names("nodes"))):
            self.kubus(f"delete pods -A --field-selector spec.nodeName={node} --force --ignore-not-found")

    def allow_pods_on(self, machine: Machine) -> None:
        """For a claim that the administrator moves to the first machine. It fails if there is no such taint."""
        if machine is self.first and not self.is_replicated:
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

    def automatic_failovers(self) -> list[Any]:
        moves = self.get("volumemoves -n shop")["items"] if self.is_automatic else []
        return [move for move in moves if move["spec"].get("failover", {}).get("automatic") and move["status"].get("phase") == "Succeeded"]

    def is_armed(self) -> bool:
        return self.is_automatic and self.get(f"volumestandby {CLAIM} -n shop")["status"].get("automatic") == "Armed"

    def await_automatic_failover(self) -> None:
        wait_for("outcome 10: no automatic failover succeeds", self.automatic_failovers, 60)

    def accept_automatic_failovers(self) -> None:
        """Judges outcome 10, and permits the loss of a lease's rows. It deletes each move, which would block the next failover for ten minutes."""
        for move in self.automatic_failovers():
            source, copied = move["status"]["source"], copies.seconds(move["status"]["copy"]["time"])
            if not any(machine.name == source and machine.last_accident >= copied for machine in self.lab.machines):
                raise Failure(f"outcome 10: a failover has left {source}, which had no accident: {move}")
            # The copy's time is rounded down.
            self.writer.excused |= {row for when, row in self.writer.acknowledged if copied <= when < copied + copies.LEASE_SECONDS + 1}
            print(f"    an automatic failover has left {source}", flush=True)
            self.kubus(f"delete volumemove {move['metadata']['name']} -n shop")

    def check_rows(self) -> None:
        """Judges outcome 1, and the first half of outcome 4."""
        required, rows = self.writer.required(), self.rows()
        self.accept_automatic_failovers()
        if missing := required - rows - self.writer.excused:
            raise Failure(f"outcome 1: {len(missing)} of {len(required)} rows are missing, from {min(missing)} to {max(missing)}")
        wait_for("outcome 4: the database isn't ready", lambda: self.kubus(f"exec {POD} -n shop -- true", quiet=True))
        self.volume = (self.get(f"pvc {CLAIM} -n shop")["spec"]["volumeName"], self.get(f"pod {POD} -n shop")["spec"]["nodeName"])

    def check_heartbeat(self, since: float) -> None:
        """A heartbeat that never returns would pass for a report of every outage."""
        if "--heartbeat" in self.help:
            wait_for("outcome 7: no heartbeat arrives", lambda: max(self.observers.receiver.heartbeats, default=0) > since - HEARTBEAT_SECONDS, 90)

    def check_rest(self) -> None:
        """Judges the second half of outcome 4."""
        # Python's sleep fails with libfaketime.
        result = self.first.run("env", "-u", "LD_PRELOAD", HERE.parent / "rest.py", "kubus", 90, check=False, quiet=True)
        if result.code:
            raise Failure(f"outcome 4: {result.text}")
