"""One life: picks the steps, and judges the outcomes after each. `run` starts it as the first process of its namespaces."""
import random
import shutil
import time
from pathlib import Path

import backups
import credentials
from cluster import Cluster
from lab import Failure, Lab
from steps import STEPS, STEPS_WITH_DAYS


def judge(c: Cluster) -> None:
    if not c.deletion:
        c.check_rows()
        c.lab.note("the database has its rows")
    c.check_rest()
    credentials.check(c)
    backups.listed(c)  # reads the schedule's log, which a later step can destroy


def live(c: Cluster, seed: int, count: int, names: list[str], done: list[str]) -> None:
    """Appends each step to `done` when it begins."""

    def begin(title: str) -> None:
        print(f"seed {seed} [{time.monotonic() - c.lab.began:3.0f} s] {title}", flush=True)
        c.lab.note(f"== {title}")

    begin("create the cluster")
    c.create(with_worker=seed % 2 == 0)
    c.granted = {create: create(c) for create in (credentials.user, credentials.join_token)}
    c.check_rows()
    picker = random.Random(seed)
    while len(done) < count or c.deletion:
        possible = {name: step.weight for name, step in STEPS.items() if step.possible(c)}
        if len(done) >= count:
            name = "undo-deletion"
        else:
            name = names[len(done)] if names else picker.choices(list(possible), list(possible.values()))[0]
        done.append(name)
        begin(f"{len(done)}: {name}")
        if name not in possible:
            raise Failure(f"{name} isn't possible here; see its row in steps.py")
        c.random.seed(f"{seed} {len(done)}")  # so a list of the same steps repeats their choices
        STEPS[name].run(c)
        judge(c)
    begin("restore each listed backup")
    backups.check(c, backups.restorable(c))
    judge(c)
    begin(f"passed, with {len(c.writer.acknowledged)} rows, {len(c.backups)} backups and {len(c.ended)} ended credentials")


def save_logs(lab: Lab, folder: Path) -> None:
    for logs in lab.work.glob("disks/*/*/logs"):
        shutil.copytree(logs, folder / f"{logs.parents[1].name}-{logs.parent.name}", dirs_exist_ok=True)


def main(work: Path, programs: Path, image: Path, seed: int, count: int, names: list[str], logs: Path) -> int:
    # Two days end the keeping of deleted claims' files, and eight days the protection of backups after a restore.
    days = random.Random(f"{seed} days").choices([2, 2, 8], k=sum(name in STEPS_WITH_DAYS for name in names) if names else 3)
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    lab = Lab(work, programs, sum(days), logs / "commands.log")
    done: list[str] = []
    try:
        live(Cluster(lab, image, days), seed, len(names) or count, names, done)
    except Exception as error:
        lab.note(f"FAILED: {error}")
        print(f"seed {seed} FAILED: {error}\nlogs: {logs}\nrepeat it: tests/e2e/life/live --seed {seed} --do {','.join(done) or 'backup'}", flush=True)
        if not isinstance(error, Failure):
            raise
        return 1
    finally:
        save_logs(lab, logs)
    return 0
