"""The procedures that take backups, also while their destination is full, gone or damaged."""
import json
import shutil

import backups
from backups import KEEP
from cluster import Cluster
from database import CLAIM
from lab import Failure, host, wait_for


def backup(c: Cluster) -> None:
    backups.take(c)


def backup_and_rotate(c: Cluster) -> None:
    backups.check_before_rotation(c)
    backups.take(c, f"--keep {KEEP}")


def backup_objects(c: Cluster) -> None:
    path = c.lab.share / f"objects-{len(c.backups)}.kubus"
    c.kubus(f"backup {path}")
    saved = backups.record(c, path, None)
    saved.volume, saved.deletion = c.volume, c.deletion


def schedule(c: Cluster) -> None:
    """Takes a backup now. The next ones are due when days pass."""
    backups.check_before_rotation(c)
    backups.take(c, f"--keep {KEEP} --every 6h")
    c.scheduled = True


def replace_key(c: Cluster) -> None:
    c.kubus("backup --replace-key")
    backups.take(c)


def full(c: Cluster) -> None:
    """The room ends during a backup. If that reports success, it is judged like any other."""
    room = c.random.choice([4096, 100_000, 1_500_000])
    host("mount", "-o", f"remount,size={shutil.disk_usage(c.lab.nas).used + room}", c.lab.nas)
    backups.take(c, check=False)
    host("mount", "-o", "remount,size=2g", c.lab.nas)
    backups.take(c)


def gone(c: Cluster) -> None:
    """The share isn't mounted, so its path leads to the machine's own disk, where no earlier backup can be restored from."""
    backups.take(c)
    c.first.run("umount", c.lab.share)
    result = c.kubus(f"backup --volumes --to {backups.destination(c)}", check=False)
    wait_for(f"outcome 2: all backups are gone, the next one ends with {result.code}, and no Problem opens", lambda: backups.problems(c), 20)
    c.first.run("mount", "--bind", c.lab.nas, c.lab.share)
    shutil.rmtree(c.first.disk / "share/kubus", ignore_errors=True)
    backups.take(c)


def damaged(c: Cluster) -> None:
    """A file of the newest backup is lost, which the next backup must notice, or altered, which only reading it shows."""
    backups.take(c)
    wait_for("a Problem stays after a backup that works", lambda: not backups.problems(c), 30)
    newest = c.backups[-1]
    repository = repository_of(newest)
    pack = max((file for file in (newest.file.parent / repository).glob("data/*/*")), key=lambda file: file.stat().st_size)
    if "--verify" in c.help and c.random.random() < 0.5:
        content = bytearray(pack.read_bytes())
        content[len(content) // 2] ^= 0x41
        pack.write_bytes(content)
        result = c.kubus(f"backup --verify {backups.destination(c)} --keys {c.safe}", check=False)
    else:
        pack.unlink()
        result = backups.take(c, check=False)
    try:
        wait_for("no Problem names the claim", lambda: CLAIM in backups.problems(c), 20)
    except Failure:
        # That is right only if the lost data is needed by no backup.
        backups.check(c, backups.restorable(c))
        c.lab.note(f"no Problem names the damage; the command ended with {result.code}")
        return
    for earlier in backups.restorable(c):
        earlier.damage_named = repository_of(earlier) == repository
    backups.take(c)


def repository_of(saved: backups.Backup) -> str:
    claims = json.loads(saved.file.with_suffix(".volumes.json").read_text())["claims"]
    return next(claim["repository"] for claim in claims if claim["name"] == CLAIM)
