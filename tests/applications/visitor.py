"""A visitor who writes and reads through the Ingress, and so proves that the site works or fails."""

import threading
import time
import uuid
from dataclasses import dataclass

from .application import Application
from .browser import BadAnswer, Browser

PAUSE_SECONDS = 2
JUDGED_VISITS = 3


@dataclass(frozen=True)
class Visit:
    started: float
    error: str
    url: str


def new_text() -> str:
    return "note" + uuid.uuid4().hex[:12]


class Visitor:
    def __init__(self, application: Application):
        self.application = application
        self.browser: Browser | None = None
        # The path and the text of the first note. A site that has lost its data works, except for this.
        self.first_note: tuple[str, str] | None = None
        self.visits: list[Visit] = []
        self.leaving = threading.Event()
        self.is_away = False

    def visit(self) -> Visit:
        started, text = time.monotonic(), new_text()
        browser = self.browser or Browser(self.application.url)
        try:
            if not self.browser and self.application.sign_in:
                self.application.sign_in(browser)
            note = (self.application.write(browser, text), text)
            self.first_note = self.first_note or note
            for path, expected in (note, self.first_note):
                if expected not in browser.get(path):
                    raise BadAnswer(f"GET {path}: the page lacks the note")
        except BadAnswer as error:
            # A lost session is no harm, so the next visit signs in again.
            self.browser = None
            return Visit(started, str(error), browser.last_url)
        self.browser = browser
        return Visit(started, "", browser.last_url)

    def keep_visiting(self, pause: float = PAUSE_SECONDS) -> None:
        while not self.leaving.is_set():
            if not self.is_away:
                self.visits.append(self.visit())
            self.leaving.wait(pause)

    def since(self, moment: float) -> list[Visit]:
        return [visit for visit in self.visits if visit.started >= moment]

    def is_served(self, since: float) -> bool:
        latest = self.since(since)[-JUDGED_VISITS:]
        return len(latest) == JUDGED_VISITS and not any(visit.error for visit in latest)

    def is_harmed(self, since: float) -> bool:
        """Returns whether most of the latest visits have failed."""
        return 2 * sum(bool(visit.error) for visit in self.since(since)[-JUDGED_VISITS:]) > JUDGED_VISITS

    def last_failure(self) -> Visit | None:
        return next((visit for visit in reversed(self.visits) if visit.error), None)
