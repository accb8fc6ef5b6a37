"""An installation with its visitor: starts both, and judges whether the site works."""

import contextlib
import threading
import time
from collections.abc import Iterator
from typing import Literal

from .application import Application
from .browser import BadAnswer, Browser
from .cluster import Cluster
from .commands import Failure, within
from .installation import Installation
from .settings import Edit
from .visitor import Visitor

INSTALL_SECONDS = 300
# A Pod that has just become ready hasn't reached the Ingress yet.
SETTLE_SECONDS = 5

Harm = Literal["visitor", "rollout"]


class Site:
    def __init__(self, installation: Installation):
        self.installation = installation
        self.visitor = Visitor(installation.application)
        # The files with the harmless edits, but without a mistake.
        self.sound_files = installation.files
        self.rollout_seconds = installation.application.rollout_seconds

    def open(self, edit: Edit | None) -> None:
        installation, application = self.installation, self.installation.application
        release = installation.deploy("the installation", edit.applied_to(installation.files) if edit else installation.files, INSTALL_SECONDS)[0]
        if not release.revisions or not within(INSTALL_SECONDS, self.is_rolled_out):
            raise Failure(f"{application.name} doesn't start:\n{installation.describe()}")
        within(20, self.is_routed)
        try:
            if application.set_up:
                application.set_up(Browser(application.url, patience=120))
        except BadAnswer as error:
            raise Failure(f"{application.name} can't be set up: {error}\n{installation.describe()}") from None
        threading.Thread(target=self.visitor.keep_visiting, daemon=True).start()
        if not self.recovers():
            raise Failure(f"{application.name} fails its visitor: {self.visitor.last_failure()}\n{installation.describe()}")

    def is_routed(self) -> bool:
        """Returns whether the Ingress has a backend, so that setting up needs only one attempt."""
        try:
            Browser(self.installation.application.url).get("/")
        except BadAnswer as error:
            return error.status not in (None, 502, 503)
        return True

    def is_rolled_out(self) -> bool:
        return not self.installation.unfinished_rollouts()

    def recovers(self) -> bool:
        """Waits until all rollouts have ended and the visitor is served."""
        if not within(2 * self.rollout_seconds, self.is_rolled_out):
            return False
        rolled_out = time.monotonic()
        return within(45, lambda: self.visitor.is_served(rolled_out))

    def take_back_harmless_mistake(self) -> None:
        """Before a fault without a change. Otherwise a late effect of that mistake could be taken for the fault's."""
        if self.installation.files != self.sound_files:
            self.installation.deploy("the repair", self.sound_files)
            self.recovers()

    def stays_calm(self, seconds: float) -> bool:
        """Waits for that long a time without a failed visit, and for the end of the last incident's Problems."""
        started = time.monotonic()

        def is_calm() -> bool:
            failure = self.visitor.last_failure()
            return time.monotonic() - max(started, failure.started if failure else 0) >= seconds and not self.installation.has_problems()

        return within(seconds + 180, is_calm)

    def harm_of_release(self) -> Harm | None:
        """Waits for the result of a release. Visits that fail while a sound rollout replaces a Pod are no harm."""
        within(self.rollout_seconds, lambda: self.installation.progress() != "busy")
        settled = time.monotonic() + SETTLE_SECONDS
        within(60, lambda: self.visitor.is_served(settled) or self.visitor.is_harmed(settled))
        return self.harm(settled)

    def harm(self, since: float) -> Harm | None:
        if self.visitor.is_harmed(since):
            return "visitor"
        return None if self.is_rolled_out() else "rollout"


@contextlib.contextmanager
def open_site(cluster: Cluster, application: Application, edit: Edit | None = None) -> Iterator[Site]:
    site = Site(Installation(cluster, application))
    try:
        site.open(edit)
        yield site
    finally:
        site.visitor.leaving.set()
        site.installation.remove()
