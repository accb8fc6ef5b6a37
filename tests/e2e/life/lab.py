"""Machines made of namespaces, their network, and their clock. The test's own network namespace is the switch."""
import contextlib
import glob
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

from disk import Disk

HERE = Path(__file__).resolve().parent
PROGRAMS = Path(os.environ.get("KUBUS_BIN", HERE.parents[2] / "build/release/bin")).resolve()
DAY = 86400
SWITCH = "10.77.0.254"  # the test's own address
IN_OWN_NAMESPACES = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
T = TypeVar("T")


class Failure(Exception):
    """An outcome is wrong, or a command of the manual has failed."""


def wait_for(what: str, condition: Callable[[], T], seconds: float = 120) -> T:
    """Returns the first true result of the condition. A Failure or an error of the network counts as false."""
    deadline, reason = time.monotonic() + seconds, ""
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except (Failure, OSError) as error:
            reason = f": {error}"
        time.sleep(min(0.2 + (time.monotonic() - deadline + seconds) / 5, 3))  # most conditions start a program
    raise Failure(f"{what} within {seconds} s{reason}")


def is_possible() -> bool:
    return os.geteuid() == 0 and Path("/dev/loop-control").exists()


def host(*words: object) -> None:
    subprocess.run([str(word) for word in words], check=True)


def cgroups(name: str) -> dict[Path, Path]:
    """Returns the directory of that name below this process's cgroup, by the mount point of each hierarchy of cgroups v1."""
    found = {}
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        point = Path("/sys/fs/cgroup", controllers.removeprefix("name=") or "unified")
        if point.resolve().is_mount():
            found[point] = point / path.lstrip("/") / name
    return found


def thaw(name: str) -> None:
    """With cgroups v1, a container that is frozen for a snapshot doesn't end at SIGKILL."""
    if top := cgroups(name).get(Path("/sys/fs/cgroup/freezer")):
        for folder, _, _ in os.walk(top):
            with contextlib.suppress(OSError):
                Path(folder, "freezer.state").write_text("THAWED")


def remove_cgroups(name: str) -> None:
    thaw(name)
    for top in cgroups(name).values():
        for folder, _, _ in os.walk(top, topdown=False):
            wait_for(f"{folder} isn't empty", lambda folder=folder: not os.rmdir(folder), 30)  # type: ignore[misc, func-returns-value]


def run_again_inside() -> int:
    """Runs this program in namespaces of its own, with `--inside FOLDER` before its arguments."""
    with tempfile.TemporaryDirectory(prefix="lab-") as work:
        code = subprocess.call([*IN_OWN_NAMESPACES, sys.executable, sys.argv[0], "--inside", work, *sys.argv[1:]])
        remove_cgroups(Path(work).name)
    return code


@dataclass
class Result:
    code: int
    out: str
    text: str  # standard error, then standard output


class Lab:
    command_seconds = 240

    def __init__(self, work: Path, programs: Path, days_behind: int, transcript: Path, in_memory: bool = True):
        self.work, self.programs, self.days_behind = work, programs, days_behind
        self.disk = work / "disk"  # on each machine, its own disk
        self.nas = work / "nas"  # a file server, which each machine mounts at `share`
        self.share = self.disk / "share"
        self.machines: list[Machine] = []
        self.began = time.monotonic()
        self.before_power_off: Callable[[Machine], object] = lambda _: None
        if in_memory:  # so steps don't wait for fsync, and the files end with the test's namespaces
            host("mount", "-t", "tmpfs", "-o", "size=12g,mode=755", "life", work)
        for folder in (self.disk, self.nas, work / "disks"):
            folder.mkdir()
        host("mount", "-t", "tmpfs", "-o", "size=2g,mode=755", "nas", self.nas)
        host("ip", "link", "set", "lo", "up")
        host("ip", "link", "add", "name", "lan", "up", "type", "bridge")
        host("ip", "link", "set", "lan", "address", "02:00:00:00:00:fe")
        host("ip", "address", "add", f"{SWITCH}/24", "dev", "lan")
        self.transcript = transcript.open("w", buffering=1)

    def now(self) -> float:
        return time.time() - self.days_behind * DAY

    def clock_variables(self) -> dict[str, str]:
        """A life starts in the past and catches up, because a clock that is ahead blocks gRPC: see `shifted` in machines/lab.sh."""
        if not self.days_behind:
            return {}
        deadlines = self.work / f"deadlines-{self.days_behind}.so"
        if not deadlines.exists():
            subprocess.run(["cc", "-shared", "-fPIC", f"-DSECONDS_BEHIND={self.days_behind * 86400}", "-o", deadlines, HERE / "deadlines.c"], check=True)
        # The library's variant without a lock is safe for threads as long as it reads the offset only once.
        return {"LD_PRELOAD": f"{deadlines} {glob.glob('/usr/lib/*/faketime/libfaketime.so.1')[0]}", "FAKETIME": f"-{self.days_behind}d", "FAKETIME_CACHE_DURATION": "1000000",
                "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1"}

    def variables(self) -> dict[str, object]:
        """Returns the entire environment of a command on a machine."""
        return {"PATH": f"{self.programs}:{os.environ['PATH']}", "HOME": self.disk, "KUBUS_STATE": self.disk / "state",
                "KUBECONFIG": self.disk / "state/kubeconfig", "KUBUS_SERVICE": "off", **self.clock_variables()}

    def elapsed(self) -> float:
        return time.monotonic() - self.began

    def note(self, text: str) -> None:
        self.transcript.write(f"[{self.elapsed():6.1f}] {text.rstrip()}\n")

    def new_machine(self) -> "Machine":
        machine = Machine(self, len(self.machines) + 1)
        self.machines.append(machine)
        machine.power_on()
        return machine


class Machine:
    """Has its own network, host name, processes, boot id, /run and disk."""

    def __init__(self, lab: Lab, number: int):
        self.lab, self.number, self.name, self.address = lab, number, f"m{number}", f"10.77.0.{number}"
        self.disk = lab.work / "disks" / self.name
        self.state = self.disk / "state"  # as the test sees it
        self.drive = Disk(self.disk)
        self.is_on = False
        self.is_started = False  # for the caller that starts Kubus; ends with the power
        self.last_accident = 0.0  # the time of its last power cut or partition

    @property
    def pool(self) -> Path:
        """It is mounted only in the machine's namespace."""
        return Path(f"/proc/{self.init}/root{self.lab.disk}/state/kubelet/pool")

    def process_of(self, component: str) -> int:
        """Returns the id that a component's process has for the test."""
        inner = re.findall(rf'"name":"{component}","pid":(\d+)', (self.state / "run/status.json").read_text())[0]
        for outer in subprocess.check_output(["pgrep", "--ns", str(self.init), "--nslist", "pid", "."], text=True).split():
            with contextlib.suppress(OSError):
                if f"NSpid:\t{outer}\t{inner}\n" in Path(f"/proc/{outer}/status").read_text():
                    return int(outer)
        raise Failure(f"{self.name} runs no {component}")

    def power_on(self) -> None:
        groups = [path for pair in cgroups(f"{self.lab.work.name}/{self.name}").items() for path in pair]
        self.holder = subprocess.Popen(["unshare", "--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "--mount-proc", HERE / "boot",
                                        self.lab.work, self.name, *groups], stdout=subprocess.PIPE, stderr=self.lab.transcript)
        if not self.holder.stdout or not self.holder.stdout.readline():
            raise Failure(f"{self.name} doesn't boot")
        self.init = int(subprocess.check_output(["pgrep", "--parent", str(self.holder.pid)]))
        host("ip", "link", "add", "name", self.name, "master", "lan", "up", "type", "veth",
             "peer", "name", "eth0", "address", f"02:00:00:00:00:{self.number:02x}", "netns", self.init)
        self.run("sh", "-ec", f"ip address add {self.address}/24 dev eth0; ip link set eth0 up; ip route add default via {SWITCH}", quiet=True)
        self.is_on = True

    def set_cable(self, state: str) -> None:
        self.lab.note(f"the cable of {self.name} is {state}")
        host("ip", "link", "set", self.name, state)
        if state == "down":
            self.last_accident = self.lab.now()

    def power_off(self, synced: bool = False, last_write: Callable[[], object] = lambda: None) -> None:
        """Drops the writes that weren't synced, unless it is the end of a shutdown. The cable goes first, so other machines get no last packets."""
        self.lab.note(f"{self.name} {'halts' if synced else 'loses power'}")
        self.is_on = self.is_started = False
        host("ip", "link", "delete", self.name)
        self.lab.before_power_off(self)
        last_write()
        if not synced:
            self.last_accident = self.lab.now()
            self.drive.fail()  # before the processes end, because the end of a container's overlay syncs the disk
        os.kill(self.init, signal.SIGKILL)
        while self.holder.poll() is None:
            time.sleep(0.05)
            thaw(f"{self.lab.work.name}/{self.name}")
        self.drive.unmount()
        self.drive.mount()

    def destroy(self) -> None:
        if self.is_on:
            self.power_off()
        self.drive.destroy()

    def entry(self, *wrapper: str) -> list[str]:
        """Returns the words that make the command after them run on the machine. The wrapper runs there too, with the real clock."""
        variables = [f"{key}={value}" for key, value in self.lab.variables().items()]
        variables += [f"{key}={value}" for key, value in os.environ.items() if key.endswith("SAN_OPTIONS")]  # see tests/run
        return ["nsenter", "--target", str(self.init), "--net", "--mount", "--uts", "--ipc", "--pid", *wrapper, "env", "-i", *variables]

    def run(self, *words: object, check: bool = True, stdin: str = "", quiet: bool = False) -> Result:
        """Runs a command on the machine. `quiet` omits it from the transcript, for commands that only poll."""
        lab, command = self.lab, [str(word) for word in words]
        title = f"{self.name}$ {' '.join(command)}"
        if not quiet:
            lab.note(title)
        # Files, because a daemon that inherits a pipe would keep it open.
        with tempfile.TemporaryFile("w+", errors="replace") as out, tempfile.TemporaryFile("w+", errors="replace") as err:
            limit = ["timeout", "--foreground", "--kill-after=10", str(lab.command_seconds)]
            code = subprocess.run([*self.entry(*limit), *command], input=stdin, text=True, stdout=out, stderr=err).returncode
            out.seek(0)
            err.seek(0)
            printed = out.read()
            result = Result(code, printed, err.read() + printed)
        if not quiet:
            lab.note(f"exit code {code}\n{result.text}")
        if check and code:
            raise Failure(f"{title} ended with {code}: {result.text.strip()}")
        return result
