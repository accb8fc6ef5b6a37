"""Takes backups, records what each must restore, and judges outcome 2."""
import re
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from cluster import Cluster, Deletion
from database import CLAIM, POD, PRINT_ROWS, WORKLOAD
from lab import Failure, Machine, Result, wait_for

KEEP = 2
SAVED_CLAIM = f"pvc/{CLAIM} in shop: saved"


@dataclass
class Backup:
    """A backup that reported success."""

    path: Path  # on a machine
    file: Path  # as the test sees it
    rows: frozenset[int] | None  # None: it has no files of the database
    volume: tuple[str, str] | None = None  # None: unknown, because a schedule took the backup at a time of its choice
    deletion: Deletion | None = None
    restored: bool = False
    damage_named: bool = False


def destination(c: Cluster) -> Path:
    return c.lab.share / "kubus"


def record(c: Cluster, path: Path, rows: frozenset[int] | None) -> Backup:
    c.backups.append(Backup(path, c.lab.nas / path.relative_to(c.lab.share), rows))
    return c.backups[-1]


def schedule_log(c: Cluster) -> str:
    log = c.first.state / "logs/backups.log"
    return log.read_text() if log.exists() else ""


def listed(c: Cluster) -> list[Backup]:
    """Returns the backups that exist, also those that the schedule has taken meanwhile."""
    log = schedule_log(c)
    for began, path in re.findall(r"^(\S+) saved (/\S+)$", log, re.M):
        if all(backup.path != Path(path) for backup in c.backups):
            has_files = f"{began} {SAVED_CLAIM}" in log
            record(c, Path(path), c.writer.required(datetime.fromisoformat(began).timestamp()) if has_files else None)
    return sorted((backup for backup in c.backups if backup.file.exists()), key=lambda backup: backup.file.stat().st_mtime)


def restorable(c: Cluster) -> list[Backup]:
    """Returns the backups that must restore the database, oldest first."""
    return [backup for backup in listed(c) if backup.rows is not None and not backup.damage_named]


def take(c: Cluster, options: str = "", check: bool = True) -> Result:
    """Takes a backup with the files of claims."""
    rows = None if c.deletion else c.writer.required()
    result = c.kubus(f"backup --volumes --to {destination(c)} {options}", check=check)
    if result.code == 0:
        backup = record(c, Path(re.findall(r"^saved (/\S+)$", result.out, re.M)[0]), rows)
        backup.volume, backup.deletion = c.volume, c.deletion
    return result


def take_stopped(c: Cluster, options: str = "") -> Backup:
    """Stops the database first, so the backup has all its rows."""
    c.stop_database()
    take(c, options)
    c.backups[-1].volume = None  # going back to it without files would leave the database stopped
    return c.backups[-1]


def problems(c: Cluster) -> str:
    """Returns the explanations of the open Problems of backups. The objects themselves have no message."""
    subjects = [item["spec"]["subject"]["name"] for item in c.get("problems -n kube-system")["items"] if item["spec"]["reason"] == "BackupFailed"]
    return "".join(c.kubus(f"why configmap/{name} -n kube-system", quiet=True).out for name in subjects)


def restore_files(c: Cluster, backup: Backup, options: str) -> None:
    """Replaces the files of the stopped database. Outcome 1 permits the loss of later rows: the administrator requests it with
    --replace, or their machine is destroyed. The next check of the rows judges outcome 2."""
    assert backup.rows is not None
    c.writer.accept_loss(backup.rows)
    result = c.kubus(f"restore {backup.path} {options}", check=False)
    if result.code:
        raise Failure(f"outcome 2: {backup.path.name} reported success, but can't be restored: {result.text}")
    c.start_database()


def try_out(c: Cluster, backup: Backup, machine: Machine) -> None:
    """Restores the backup as a trial, with the saved keys, and reads the rows from its PostgreSQL."""
    assert backup.rows is not None
    state = ("--state", c.lab.disk / "trial")
    try:
        machine.run("kubus", "restore", backup.path, "--trial", "--keys", c.safe, *(f"--image={image}" for image in c.images.values()), "--replace", *state)
        machine.run("kubus", "scale", WORKLOAD, "-n", "shop", "--replicas", 1, *state)  # the backup may have found it stopped
        rows = wait_for("its database doesn't answer", lambda: machine.run("kubus", "exec", POD, "-n", "shop", *state, "--", "sh", "-c", PRINT_ROWS, quiet=True))
    except Failure as failure:
        raise Failure(f"outcome 2: {backup.path.name} reported success, but its trial fails: {failure}") from None
    if missing := backup.rows - set(map(int, rows.out.split())):
        raise Failure(f"outcome 2: {backup.path.name} lacks {len(missing)} of {len(backup.rows)} rows, from {min(missing)} to {max(missing)}")
    machine.run("kubus", "down", "--force", *state)
    backup.restored = True


def check(c: Cluster, backups: list[Backup]) -> None:
    """Judges outcome 2 on a machine that has only the destination, the saved keys and the images."""
    if backups and "--trial" in c.help:
        machine = c.lab.new_machine()
        for backup in backups:
            try_out(c, backup, machine)
        machine.destroy()


def check_before_rotation(c: Cluster) -> None:
    """Checks the backups that the next one with --keep can delete, unless they have been restored before."""
    at_risk = [backup for backup in listed(c) if backup.path.parent == destination(c)][: 1 - KEEP]
    check(c, [backup for backup in restorable(c) if backup in at_risk and not backup.restored])


def await_schedule(c: Cluster, log_before: str) -> None:
    """Waits for the attempt of an overdue schedule. It may fail, because the database is still starting."""
    if c.scheduled:
        wait_for("the overdue schedule doesn't run", lambda: re.search(r"^\S+ (saved /|failed)", schedule_log(c)[len(log_before):], re.M))
