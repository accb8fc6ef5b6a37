"""Faults that change no object. Each is a context manager, whose end is the repair."""

import contextlib
import errno
import os
import signal
import subprocess
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from .commands import attempt
from .images import USER
from .installation import Installation, Object, name_of
from .visitor import Visitor

CROWD = 120
CROWD_SECONDS = 240
LOCK_POSTGRES = """begin;
select format('lock table %s', string_agg(format('%I.%I', schemaname, tablename), ', ')) from pg_stat_user_tables t(id, schemaname, tablename) \\gexec
"""
# By image: the client, and the statements of a session that somebody has left open.
LOCKS = {
    "postgres": ('psql -U "$POSTGRES_USER" "$POSTGRES_DB"', LOCK_POSTGRES),
    "mariadb": ("mariadb -u root", "flush tables with read lock;\n"),
}


def pod_of(installation: Installation, workload: Object) -> Object:
    labels = workload["spec"]["selector"]["matchLabels"].items()
    return next(pod for pod in installation.pods() if labels <= pod["metadata"]["labels"].items())


def image_of(workload: Object) -> str:
    return str(workload["spec"]["template"]["spec"]["containers"][0]["image"].split(":")[0].rpartition("/")[2])


def data_folder(workload: Object) -> str | None:
    """Returns where the first container mounts a claim."""
    pod = workload["spec"]["template"]["spec"]
    claims = [volume["name"] for volume in pod.get("volumes", []) if "persistentVolumeClaim" in volume]
    claims += [template["metadata"]["name"] for template in workload["spec"].get("volumeClaimTemplates", [])]
    return next((mount["mountPath"] for mount in pod["containers"][0].get("volumeMounts", []) if mount["name"] in claims), None)


def processes_of(pod: Object) -> list[int]:
    """Returns the processes of the first container, as it was when the Pod was read."""
    container = pod["status"]["containerStatuses"][0]["containerID"].partition("://")[2]
    found = []
    for groups in Path("/proc").glob("[0-9]*/cgroup"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if container in groups.read_text():
                found.append(int(groups.parent.name))
    return sorted(found)


def for_each_process(pod: Object, action: Callable[[int], object]) -> None:
    for process in processes_of(pod):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            action(process)


@contextlib.contextmanager
def dead_peer(installation: Installation, workload: Object) -> Iterator[None]:
    """Stops the processes. A killed one would be restarted at once."""
    pod = pod_of(installation, workload)
    for_each_process(pod, lambda process: os.kill(process, signal.SIGSTOP))
    try:
        yield
    finally:
        for_each_process(pod, lambda process: os.kill(process, signal.SIGCONT))


def fill(file: int) -> None:
    size, step = 0, 64 << 20
    while step >= 4096:
        try:
            os.posix_fallocate(file, size, step)
            size += step
        except OSError as error:
            if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                raise
            step //= 2


@contextlib.contextmanager
def full_disk(installation: Installation, workload: Object) -> Iterator[None]:
    """Lets a file take all room in the claim, also the room that becomes free later."""
    process = processes_of(pod_of(installation, workload))[0]
    # The descriptor reaches the volume also after the container has crashed.
    folder = os.open(f"/proc/{process}/root{data_folder(workload)}", os.O_DIRECTORY)
    file = os.open("dump.tar", os.O_CREAT | os.O_WRONLY, 0o644, dir_fd=folder)
    repaired = threading.Event()

    def grow() -> None:
        while not repaired.wait(1):
            fill(file)

    grower = threading.Thread(target=grow, daemon=True)
    grower.start()
    try:
        yield
    finally:
        repaired.set()
        grower.join()
        os.close(file)
        os.unlink("dump.tar", dir_fd=folder)
        os.close(folder)


@contextlib.contextmanager
def lock(installation: Installation, workload: Object) -> Iterator[None]:
    client, statements = LOCKS[image_of(workload)]
    command = ["kubectl", "exec", "-i", "-n", installation.namespace, name_of(workload), "--", "sh", "-c", client]
    with subprocess.Popen(command, env=installation.environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as session:
        assert session.stdin
        session.stdin.write(statements.encode())
        session.stdin.flush()
        yield


def prlimit(process: int, *options: str) -> str:
    """Runs as the process's owner, because root may lack the capability for the limits of other users."""
    return attempt("prlimit", f"--pid={process}", *options, user=USER, group=USER).stdout.strip()


@contextlib.contextmanager
def leak(installation: Installation, workload: Object) -> Iterator[None]:
    """Imitates the end of a leak of file descriptors: it lowers each process's limit until the process can open no more."""
    pod = pod_of(installation, workload)
    limit = int(prlimit(processes_of(pod)[0], "--nofile", "--noheadings", "--output=SOFT"))

    def exhaust(process: int) -> None:
        used = set(map(int, os.listdir(f"/proc/{process}/fd")))
        prlimit(process, f"--nofile={min(set(range(len(used) + 1)) - used)}:")

    for_each_process(pod, exhaust)
    try:
        yield
    finally:
        for_each_process(pod, lambda process: prlimit(process, f"--nofile={limit}:"))


@contextlib.contextmanager
def more_load(installation: Installation, _: Object) -> Iterator[None]:
    crowd = [Visitor(installation.application) for _ in range(CROWD)]
    leaving = threading.Event()
    limit = threading.Timer(CROWD_SECONDS, leaving.set)
    limit.daemon = True
    limit.start()
    for visitor in crowd:
        visitor.leaving = leaving
        threading.Thread(target=visitor.keep_visiting, daemon=True).start()
    try:
        yield
    finally:
        leaving.set()
        limit.cancel()


KINDS = {"dead peer": dead_peer, "full disk": full_disk, "lock": lock, "leak": leak, "more load": more_load}


@dataclass(frozen=True)
class Accident:
    kind: str
    workload: str

    def __str__(self) -> str:
        return f"{self.kind} at {self.workload}"

    @property
    def spoils(self) -> bool:
        """A crowd leaves so many notes that later visits would be slower."""
        return self.kind == "more load"

    def happen(self, installation: Installation) -> contextlib.AbstractContextManager[None]:
        return KINDS[self.kind](installation, next(workload for workload in installation.workloads() if name_of(workload) == self.workload))


def accidents_of(installation: Installation) -> list[Accident]:
    found = []
    for workload in installation.workloads():
        main = workload["metadata"]["name"] == installation.application.name
        possible = {"dead peer": not main, "full disk": data_folder(workload), "lock": image_of(workload) in LOCKS, "leak": True, "more load": main}
        found += [Accident(kind, name_of(workload)) for kind in KINDS if possible[kind]]
    return found
