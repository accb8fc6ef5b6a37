"""Causes incidents and runs harmless commands in real applications, and scores the messages that reach ntfy and a mail server."""

import argparse
import contextlib
import dataclasses
import math
import random
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from ..application import Application, catalog
from ..browser import BadAnswer
from ..cluster import Cluster, running_cluster
from ..commands import BUILD, Failure, say, within
from ..guarded.tools import ToolInstallation
from ..images import Image, build
from ..incident import Dropped
from ..live_site import Site
from ..settings import read_files
from .faults import INCIDENTS, Fault
from .harmless import commands_for
from .scores import INSTALLATION, STEADY_SECONDS, TARGETS, Case, Journal, print_scores
from .targets import ADDRESS, EXIM, running_targets, subscribe

# The lighter applications get more of the installations.
APPLICATIONS = {"miniflux": 3, "node-red": 3, "verdaccio": 3, "ihatemoney": 2, "gitea": 2}
# No round begins with less time left.
ROUND_SECONDS = 330
START_GAP_SECONDS = 5
DELIVERY_SECONDS = 5
# After an incident's last message, this long a silence ends the watch.
SILENCE_SECONDS = 30
MAX_FAILED_ROUNDS = 8


class CheckedInstallation(ToolInstallation):
    error = ""

    def as_user(self, *command: str | Path) -> subprocess.CompletedProcess[str]:
        result = super().as_user(*command)
        if result.returncode != 0:
            self.error = self.error or f"{' '.join(map(str, command))} ended with {result.returncode}: {result.stderr[-300:]}"
        return result


class Round(threading.Thread):
    """A new namespace with its installation, its harmless commands, and then one incident."""

    def __init__(self, trial: "Trial", application: Application, kinds: list[str], chance: random.Random):
        # Ctrl-C doesn't wait for daemons.
        super().__init__(daemon=True)
        self.trial, self.journal, self.application, self.chance = trial, trial.journal, application, chance
        # The cases that aren't in the journal yet.
        self.pending = kinds
        # A round that only waits for its last message leaves its place to the next one.
        self.is_busy = True
        self.has_failed = False
        self.began = time.time()

    @contextlib.contextmanager
    def recorded(self, case: Case) -> Iterator[Case]:
        try:
            yield case
        except Exception as error:
            reason = str(error) if isinstance(error, Dropped | Failure | BadAnswer) else traceback.format_exc()
            # A proven incident counts also if its repair fails. Dropping it could hide a miss.
            if case.repair_began:
                case.evidence += f"; the repair failed: {reason}"
            else:
                case.dropped = reason or repr(error)
            raise
        finally:
            case.ended = time.time()
            self.journal.add(case)
            say(f"{case.ended - case.began:.0f} s, {self.journal.count_posts(case)} messages: {case}")

    def command(self, site: Site, installation: CheckedInstallation, kind: str) -> None:
        with self.recorded(Case("command", kind, installation.namespace, time.time())):
            if kind == INSTALLATION:
                site.open(None)
            else:
                commands_for(self.application)[kind](site, self.chance)
            # A Problem that stays open doesn't drop the command, because that would hide its false alarm.
            if site.recovers():
                site.stays_calm(self.trial.options.calm)
                time.sleep(DELIVERY_SECONDS)
            if installation.error or not site.is_rolled_out() or not site.visitor.is_served(0):
                raise Dropped(installation.error or f"the site doesn't work: {site.visitor.last_failure()}")

    def incident(self, site: Site, kind: str) -> None:
        with self.recorded(Case("incident", kind, site.installation.namespace, time.time())) as case:
            case.had_alarm = self.journal.has_open_alarm(dataclasses.replace(case, began=self.began, ended=case.began))
            INCIDENTS[kind][1](Fault(site, case, self.journal, self.chance))
            site.installation.replace_waiting_pods()
            if not case.recovered and site.recovers():
                failure = site.visitor.last_failure() if kind in ("mistake", "accident") else None
                good = site.visitor.since(failure.started)[1:] if failure else []
                case.recovered = time.time() - (time.monotonic() - good[0].started if good else 0)
            self.is_busy, repaired = False, time.time()

            def has_ended() -> bool:
                latest = max([repaired, *(post.time for target in TARGETS for post in self.journal.posts_of(case, target))])
                return time.time() - latest > SILENCE_SECONDS and not self.journal.has_open_alarm(case)

            if case.recovered:
                within(min(STEADY_SECONDS + 1, self.trial.seconds_left() - 10), has_ended)

    def use(self, site: Site, installation: CheckedInstallation) -> None:
        self.command(site, installation, INSTALLATION)
        while self.pending:
            if self.pending[0] in INCIDENTS:
                self.incident(site, self.pending[0])
            else:
                self.command(site, installation, self.pending[0])
            self.pending = self.pending[1:]

    def run(self) -> None:
        try:
            installation = CheckedInstallation(self.trial.cluster, self.application, self.application.tool)
            site = Site(installation)
            try:
                with contextlib.suppress(Dropped):
                    self.use(site, installation)
            finally:
                self.pending, self.is_busy = [], False
                site.visitor.leaving.set()
                installation.remove()
        except Exception as error:
            self.has_failed = True
            say(f"{self.application.name} has failed: {error!r}")


def least_used(weights: dict[str, int], used: Counter[str], chance: random.Random) -> str:
    return min(weights, key=lambda name: (used[name] / weights[name], chance.random()))


def lacking(options: argparse.Namespace, used: Counter[str]) -> tuple[int, int]:
    """Returns how many more incidents and harmless commands the run needs."""
    incidents = sum(used[kind] for kind in INCIDENTS)
    return max(0, options.incidents - incidents), max(0, options.commands - (used.total() - incidents - used[INSTALLATION]))


def counted_kinds(journal: Journal) -> Counter[str]:
    return Counter(case.kind for case in journal.cases if not case.dropped)


class Trial:
    def __init__(self, cluster: Cluster, journal: Journal, options: argparse.Namespace, deadline: float):
        self.cluster, self.journal, self.options, self.deadline = cluster, journal, options, deadline
        self.rounds: list[Round] = []
        self.earlier_cases = len(journal.cases)

    def seconds_left(self) -> float:
        return self.deadline - time.monotonic()

    def next_round(self) -> Round | None:
        used = Counter(kind for other in self.rounds for kind in other.pending) + counted_kinds(self.journal)
        incidents, commands = lacking(self.options, used)
        if not incidents and not commands:
            return None
        number = len(self.rounds) + 1
        chance = random.Random(f"{self.options.seed}/{self.earlier_cases}/{number}")
        application = catalog()[least_used(APPLICATIONS, Counter(other.application.name for other in self.rounds), chance)]
        kinds: list[str] = []
        for _ in range(math.ceil(commands / incidents) if incidents else min(commands, 1)):
            kinds.append(least_used(dict.fromkeys(commands_for(application), 1), used + Counter(kinds), chance))
        if incidents:
            kinds.append(least_used({kind: share for kind, (share, _) in INCIDENTS.items()}, used, chance))
        return Round(self, dataclasses.replace(application, host_suffix=f"-{number}", rollout_seconds=90), kinds, chance)

    def run(self) -> None:
        while self.seconds_left() > 0:
            has_room = sum(other.is_busy and other.is_alive() for other in self.rounds) < self.options.side_by_side
            may_start = self.seconds_left() > ROUND_SECONDS and sum(other.has_failed for other in self.rounds) < MAX_FAILED_ROUNDS
            if has_room and may_start and (new := self.next_round()):
                self.rounds.append(new)
                new.start()
            if not any(other.is_alive() for other in self.rounds):
                return
            time.sleep(START_GAP_SECONDS)


def deployed_images() -> list[Image]:
    """Leaves out the other versions, because importing them takes time."""
    applications = [catalog()[name] for name in APPLICATIONS]
    return [image for application in applications for image in application.images
            if any(image.reference in text for text in read_files(application.deployment_files).values())]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/applications/run", description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("action", choices=["build", "alerts", "alerts-score"])
    parser.add_argument("--output", type=Path, default=BUILD / "alerts.jsonl", help="file of the results; a run continues what it has")
    parser.add_argument("--incidents", type=int, default=40, help="number of incidents")
    parser.add_argument("--commands", type=int, default=40, help="number of harmless commands, without the first installations")
    parser.add_argument("--seed", type=int, default=1, help="decides the faults and the commands")
    parser.add_argument("--side-by-side", type=int, default=8, help="number of busy namespaces")
    parser.add_argument("--calm", type=float, default=20, help="seconds without a failed visit after which a command has settled")
    parser.add_argument("--minutes", type=float, default=34, help="time after which the run stops, also if cases are missing")
    parser.add_argument("--all", action="store_true", help="print the messages of all cases, not only of the doubtful ones")
    return parser.parse_args()


def main() -> bool:
    options = parse_arguments()
    if options.action == "build":
        for image in (*deployed_images(), EXIM):
            build(image)
        return True
    journal, deadline = Journal(options.output), time.monotonic() + 60 * options.minutes
    if options.action == "alerts" and any(lacking(options, counted_kinds(journal))):
        options.output.parent.mkdir(parents=True, exist_ok=True)
        with running_targets(journal) as certificate, running_cluster(deployed_images(), "--allow-subscription-addresses", f"{ADDRESS}/32") as cluster:
            subscribe(cluster, journal, certificate)
            with contextlib.closing(journal):
                Trial(cluster, journal, options, deadline).run()
    print_scores(journal, options.all)
    if options.action == "alerts" and any(lacking(options, counted_kinds(journal))):
        say("cases are missing; repeat the command to continue")
        return False
    return True


if __name__ == "__main__":
    # The cluster is then stopped in order, as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(0 if main() else 1)
