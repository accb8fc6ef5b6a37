"""A replicated store on loopback, for replication.py. A machine is one store and its own nats-server; the servers form one cluster.

Both run with the settings that `kubus up` gives them. The routes between the servers have no TLS."""
import contextlib
import json
import os
import pathlib
import random
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from types import ModuleType
from typing import Any, TypeVar

NAMES = ("a", "b", "c")
STORE, BUS = "store", "bus"
BOTH = (STORE, BUS)
NICE = ("nice", "-n", "-5") if os.geteuid() == 0 else ()  # as in agents/machine/setup/components.cc
BUS_ENVIRONMENT = {"GOGC": "400", "GOMEMLIMIT": "2GiB"}  # the same, with 12 GiB or more
if len(os.sched_getaffinity(0)) == 2:
    BUS_ENVIRONMENT["GOMAXPROCS"] = "1"
BATCHED = ("chrt", "--batch", "0")  # the same
PATIENCE_S = 60

Figures = dict[str, Any]
T = TypeVar("T")


def wait_for(what: str, check: Callable[[], T | None]) -> T:
    """Returns the first result of `check` that is true."""
    end = time.monotonic() + PATIENCE_S
    while not (result := check()):
        if time.monotonic() > end:
            raise SystemExit(f"waited {PATIENCE_S} s for {what}")
        time.sleep(0.02)
    return result


def free_ports(count: int) -> list[int]:
    """Returns ports below the ephemeral ones, which a connection could take while their server is down."""
    ports: list[int] = []
    for port in random.sample(range(10_000, 20_000), 1000):
        with socket.socket() as s, contextlib.suppress(OSError):
            s.bind(("127.0.0.1", port))
            ports.append(port)
        if len(ports) == count:
            return ports
    raise SystemExit("no free ports between 10000 and 20000")


class Load:
    """A running member-load; member_load.cc describes its commands."""

    def __init__(self, program: pathlib.Path, credentials: pathlib.Path, rate: int) -> None:
        self.process = subprocess.Popen([program, credentials, str(rate)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def request(self, command: str, patience_s: float = PATIENCE_S) -> Figures:
        assert self.process.stdin and self.process.stdout
        print(command, file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], patience_s)[0]:
            raise SystemExit(f"member-load did not answer `{command}` within {patience_s} s")
        return json.loads(self.process.stdout.readline())

    def wait_for_write(self) -> float:
        """Returns the monotonic time at which a new write was acknowledged."""
        return self.request("write")["at_ns"] / 1e9

    def finish(self) -> Figures:
        figures = self.request("finish", 10 * PATIENCE_S)
        self.process.communicate()
        if figures["unchecked"]:
            raise SystemExit(f"{figures['unchecked']} acknowledged writes could not be read")
        return figures


class Machine:
    def __init__(self, directory: pathlib.Path, port: int) -> None:
        self.name, self.directory, self.port = directory.name, directory, port
        self.state = directory / "store"
        self.commands: dict[str, list[str]] = {}
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.ending: dict[str, subprocess.Popen[bytes]] = {}
        self.unexpected_exits = 0
        directory.mkdir()

    def log(self, part: str) -> pathlib.Path:
        return self.directory / f"{part}.log"

    def note(self, part: str, text: str) -> None:
        with self.log(part).open("a") as log:
            print(f"{time.strftime('%H:%M:%S', time.gmtime())}.{int(time.time() * 1000) % 1000:03} bench: {text}", file=log)

    def record_exit(self, part: str, code: int) -> None:
        self.unexpected_exits += 1
        self.note(part, f"unexpected exit with {code}")
        print(f"  the {part} of {self.name} exited with {code}", file=sys.stderr)

    def reap(self, part: str) -> None:
        """Waits until a signalled process has ended."""
        if (process := self.ending.pop(part, None)) and process.wait(PATIENCE_S) not in (0, -signal.SIGKILL):
            # nats-server exits with 1 after SIGTERM.
            if part == STORE or process.returncode != 1:
                self.record_exit(part, process.returncode)

    def drop_exited(self) -> None:
        for part, process in list(self.running.items()):
            if process.poll() is not None:
                self.record_exit(part, self.running.pop(part).returncode)

    def start(self, parts: Iterable[str] = (BUS, STORE)) -> None:
        """Starts the parts that aren't running."""
        self.drop_exited()
        for part in parts:
            if part not in self.running:
                self.reap(part)
                argv = [*NICE, *(BATCHED if part == BUS else ()), *self.commands[part]]
                with self.log(part).open("a") as log:
                    self.running[part] = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                          env=os.environ | (BUS_ENVIRONMENT if part == BUS else {}))

    def send(self, number: signal.Signals, parts: Iterable[str] = BOTH) -> None:
        self.drop_exited()
        for part in parts:
            if part in self.running:
                self.running[part].send_signal(number)
                self.note(part, number.name)

    def kill(self, parts: tuple[str, ...] = BOTH, number: signal.Signals = signal.SIGKILL) -> None:
        """Returns without waiting for their end."""
        self.send(number, parts)
        self.ending |= {part: self.running.pop(part) for part in parts if part in self.running}

    def stop(self) -> None:
        """Stops the store while it still has its bus, as the supervisor does."""
        for part in BOTH:
            self.kill((part,), signal.SIGTERM)
            self.reap(part)


class Members:
    """Three machines. The first one continues the state of an ordinary cluster."""

    def __init__(self, bench: ModuleType, directory: pathlib.Path) -> None:
        self.bench, self.directory = bench, directory
        self.origin = directory / "origin"
        self.loads: list[Load] = []
        directory.mkdir()
        cluster = bench.Cluster(str(self.origin), args=("--address", "127.0.0.1"))
        try:
            store = pathlib.Path(f"/proc/{cluster.pids()['store']}/cmdline").read_text().split("\0")[:-1]
            bus = os.readlink(f"/proc/{cluster.pids()['nats-server']}/exe")
        finally:
            cluster.down()
        ports = free_ports(2 * len(NAMES))
        self.machines = [Machine(directory / name, port) for name, port in zip(NAMES, ports)]
        routes = ports[len(NAMES):]
        for machine, route in zip(self.machines, routes):
            machine.commands[BUS] = [bus, "-c", str(self.write_bus_config(machine, route, routes))]
            own = {"--state": str(machine.state), "--credentials": str(self.credentials("store", [machine]))}
            machine.commands[STORE] = [*(own.get(before, arg) for before, arg in zip(["", *store], store)), "--member", machine.name]
        first = self.machines[0]
        (self.origin / "store").rename(first.state)
        bench.output(bench.BIN / "kubus-store", "--state", first.state, "--member", first.name, "--found")
        self.observer = self.load(self.machines, 0)

    def write_bus_config(self, machine: Machine, route: int, routes: list[int]) -> pathlib.Path:
        text = re.sub(r"(?m)^listen: .*", f'listen: "127.0.0.1:{machine.port}"', (self.origin / "bus/nats-server.conf").read_text())
        others = json.dumps([f"nats-route://127.0.0.1:{other}" for other in routes if other != route])
        path = machine.directory / "nats-server.conf"
        path.write_text(f'{text}cluster {{ name: kubus, no_advertise: true, listen: "127.0.0.1:{route}", routes: {others} }}\n')
        return path

    def credentials(self, actor: str, machines: list[Machine]) -> pathlib.Path:
        """Returns a file with which the actor connects to any of these machines."""
        path = self.directory / f"{actor}-{''.join(m.name for m in machines)}.json"
        content = json.loads((self.origin / f"credentials/{actor}.json").read_text())
        path.write_text(json.dumps(content | {"servers": [f"nats://127.0.0.1:{m.port}" for m in machines]}))
        return path

    def load(self, machines: list[Machine], rate: int) -> Load:
        self.loads.append(Load(self.bench.BIN / "member-load", self.credentials("admin", machines), rate))
        return self.loads[-1]

    def settle(self) -> Machine:
        """Starts what isn't running and waits until all members vote and have caught up. Returns the leader's machine."""
        def leader_after(since_ns: int, revision: int) -> tuple[Machine, int] | None:
            for machine in self.machines:
                machine.start()
            current = {n: s for n, s in self.observer.request("members").items() if s["at_ns"] > since_ns and s["revision"] >= revision}
            if sorted(s["role"] for s in current.values()) != ["Follower", "Follower", "Leader"]:
                return None
            if len({s["term"] for s in current.values()}) > 1:
                return None
            return next(((m, current[m.name]["revision"]) for m in self.machines
                         if current[m.name]["role"] == "Leader" and current[m.name]["settled"]), None)

        began = time.monotonic_ns()
        revision = wait_for("a leader and two followers", lambda: leader_after(began, 0))[1]
        return wait_for(f"all members to reach revision {revision}", lambda: leader_after(began, revision))[0]

    def count_logged(self, text: str) -> int:
        return sum(m.log(STORE).read_text().count(text) for m in self.machines)

    def elections(self) -> int:
        return self.count_logged("elected for term")

    def unexpected_exits(self) -> int:
        for machine in self.machines:
            machine.drop_exited()
        return sum(m.unexpected_exits for m in self.machines)

    def count_inconsistent(self) -> int:
        """Stops all machines. Returns the number of states that fail `kubus-store --check` or differ from the leader's."""
        leader = self.settle()
        time.sleep(1)  # followers write their tables later than the leader
        for machine in sorted(self.machines, key=lambda m: m is leader):
            machine.stop()
        checks = {m: subprocess.Popen([self.bench.BIN / "kubus-store", "--check", "--state", m.state], text=True,
                                      stdout=subprocess.PIPE, stderr=subprocess.STDOUT) for m in self.machines}
        reports = {m: check.communicate()[0] for m, check in checks.items()}
        for machine, report in reports.items():
            print(f"  {machine.name}: {report.strip()}", file=sys.stderr)
        return sum(checks[m].returncode != 0 or reports[m] != reports[leader] for m in self.machines)

    def close(self, logs: pathlib.Path) -> None:
        """Kills all processes, copies their logs and removes the states."""
        for load in self.loads:
            load.process.kill()
            load.process.wait()
        shutil.rmtree(logs, ignore_errors=True)
        logs.mkdir(parents=True)
        for machine in self.machines:
            for process in (*machine.running.values(), *machine.ending.values()):
                process.kill()
                process.wait()
            for log in machine.directory.glob("*.log"):
                shutil.copy(log, logs / f"{machine.name}-{log.name}")
        shutil.rmtree(self.directory)


@contextlib.contextmanager
def running(bench: ModuleType, directory: str, part: str) -> Iterator[Members]:
    """Runs three members until the block ends. Their logs remain in build/bench-logs/PART."""
    members = Members(bench, pathlib.Path(directory) / part)
    try:
        members.settle()
        yield members
    finally:
        members.close(bench.ROOT / "build/bench-logs" / part)
