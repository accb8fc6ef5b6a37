"""One incident: the fault, the proof of its harm, the question, the recording and the repair."""

import contextlib
import random
import time
from collections.abc import Iterator
from datetime import datetime, timezone
from pathlib import Path

from . import way_back
from .accidents import Accident
from .commands import within
from .installation import Release, name_of
from .live_site import Harm, Site
from .mistakes import Mistake, harmless_edits
from .plan import Shape
from .scoring import answer_in
from .settings import Edit
from .truth import Truth

ACCIDENT_SECONDS = 40
# How long people take between two commands, and until they ask about a failure.
COMMAND_GAP = (3, 15)
QUESTION_DELAY = (15, 45)


class Dropped(Exception):
    """The harm or the truth isn't proven. The message is the reason."""


def now() -> str:
    return datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


class Incident:
    def __init__(self, site: Site, fault: Mistake | Accident, shape: Shape, truth: Truth, chance: random.Random):
        self.site, self.fault, self.shape, self.truth, self.chance = site, fault, shape, truth, chance
        self.installation = site.installation

    def play(self, folder: Path, recorded_since: str, tries_way_back: bool) -> None:
        """Fills in the truth, and writes the answers and the recording to the folder. The fault is removed also if it raises Dropped."""
        self.truth.began = now()
        if self.shape.harmless == "before":
            self.do_harmless_before()
        with self.mistake_made(self.fault) if isinstance(self.fault, Mistake) else self.accident_happened(self.fault) as harm:
            harmed = time.monotonic()
            time.sleep(self.chance.uniform(*QUESTION_DELAY))
            self.require(harm, harmed)
            self.ask(harm, folder)
            self.require(harm, harmed)
            self.installation.cluster.record(folder / "recording.kubus", self.installation.namespace, recorded_since)
            if tries_way_back and self.truth.release:
                self.try_way_back(folder)

    def try_way_back(self, folder: Path) -> None:
        answer = answer_in((folder / "why.json").read_text())
        commands = way_back.commands_in(answer) if answer else []
        way_back.take(self.installation, commands)
        self.truth.way_back = [" ".join(command) for command in commands]
        self.truth.repaired_by_way_back = bool(commands) and self.site.recovers()

    def require(self, harm: Harm, since: float) -> None:
        # A visit that hangs takes a while to fail.
        within(30, lambda: len(self.site.visitor.since(since)) >= 2)
        if self.site.harm(since) != harm:
            raise Dropped("the harm didn't last")

    def harmless_edit(self) -> Edit:
        taken = self.fault.edit.setting.path if isinstance(self.fault, Mistake) else ""
        edit = self.chance.choice([edit for edit in harmless_edits(self.site.sound_files) if edit.setting.path != taken])
        self.site.sound_files = edit.applied_to(self.site.sound_files)
        return edit

    def note_harmless(self, releases: list[Release]) -> None:
        if not releases[0].revisions and self.shape.harmless == "after":
            raise Dropped("the harmless release was held back")
        self.truth.harmless += [{"when": self.shape.harmless, "what": release.what, "revisions": release.revisions} for release in releases]

    def do_harmless_before(self) -> None:
        if self.chance.random() < 1 / 3:
            self.note_harmless([self.installation.restart(self.chance.choice(sorted(map(name_of, self.installation.workloads()))))])
        else:
            edit = self.harmless_edit()
            self.note_harmless(self.installation.deploy(str(edit), self.site.sound_files))
        if not self.site.recovers():
            raise Dropped("the harmless change did harm")
        time.sleep(self.chance.uniform(*COMMAND_GAP))

    def do_harmless_after(self) -> None:
        time.sleep(self.chance.uniform(*COMMAND_GAP))
        edit = self.harmless_edit()
        self.note_harmless(self.installation.deploy(str(edit), edit.applied_to(self.installation.files)))

    @contextlib.contextmanager
    def mistake_made(self, mistake: Mistake) -> Iterator[Harm]:
        harmless = False
        try:
            release, *restarts = self.installation.deploy(str(mistake), mistake.edit.applied_to(self.site.sound_files))
            if not release.revisions:
                raise Dropped("the tool changed nothing")
            self.truth.release = release.revisions
            self.truth.restarts = [revision for restart in restarts for revision in restart.revisions]
            harm = self.site.harm_of_release()
            if not harm:
                harmless = not mistake.spoils
                raise Dropped("no harm")
            if self.shape.harmless == "after":
                self.do_harmless_after()
                if self.site.harm_of_release() != harm:
                    raise Dropped("the harmless release changed the harm")
            yield harm
        finally:
            # The next release takes back a mistake that did no harm. That saves a rollout, and real releases have several edits too.
            if not harmless:
                self.installation.deploy("the repair", self.site.sound_files)

    @contextlib.contextmanager
    def accident_happened(self, accident: Accident) -> Iterator[Harm]:
        self.truth.workload = accident.workload
        with accident.happen(self.installation):
            started = time.monotonic()
            if not within(ACCIDENT_SECONDS, lambda: self.site.visitor.is_harmed(started)):
                raise Dropped("no harm")
            yield "visitor"

    def ask(self, harm: Harm, folder: Path) -> None:
        truth, failure = self.truth, self.site.visitor.last_failure()
        truth.harm, truth.url = harm, self.installation.application.url
        if harm == "visitor" and failure:
            truth.error, truth.url = failure.error, failure.url.partition("?")[0]
        stalled = self.installation.unfinished_rollouts() if harm == "rollout" else []
        truth.question = stalled[0] if stalled else truth.url
        truth.asked = now()
        (folder / "why.json").write_text(self.installation.why(truth.question, "-o", "json"))
        (folder / "why.txt").write_text(self.installation.why(truth.question))
        truth.latest_release = self.installation.releases()[0]["revisions"]
