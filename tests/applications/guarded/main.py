"""Changes real applications under a standing guard, with five tools, and scores what the guard did."""

import argparse
import contextlib
import dataclasses
import math
import random
import signal
import sys
import threading
import time
import traceback
from collections import Counter
from pathlib import Path

from ..application import Application, catalog
from ..cluster import Cluster, running_cluster
from ..commands import BUILD, RECORDINGS, Failure, say, within
from ..images import build
from ..live_site import Site
from ..mistakes import Mistake, harmless_edits, mistakes_in
from ..plan import choose
from ..series import MAX_FAILURES_IN_A_ROW
from ..truth import Results
from .change import HARMLESS_EDIT, Change, Timing
from .scores import LONG_OBSERVATION, Result, print_scores, results_in
from .tools import GITOPS, ToolInstallation, running_gitops

LANES = ("kubectl/verdaccio", "kubectl/gitea", "helm/node-red", "helm/gitea", "flux/verdaccio", "flux/node-red", "argocd/verdaccio", "argocd/node-red",
         "compose/miniflux", "compose/ihatemoney")
WRITING = threading.Lock()


class Lane:
    """The changes of one application by one tool, one after the other."""

    def __init__(self, tool: str, application: Application, options: argparse.Namespace):
        self.tool, self.options, self.name = tool, options, f"{tool}/{application.name}"
        self.application = dataclasses.replace(application, host_suffix="" if tool == application.tool else f"-{tool}", rollout_seconds=90)
        self.timing = Timing(None if options.without_guard else options.watch, options.calm, options.patience)
        self.quota = math.ceil(options.changes / len(options.lanes) / 2)
        self.failures = 0

    def results(self) -> list[Result]:
        with WRITING:
            return [result for result in results_in(self.options.output) if f"{result.tool}/{result.application}" == self.name]

    def is_done(self) -> bool:
        truths = Counter(result.truth for result in self.results())
        return min(truths["harmful"], truths["harmless"]) >= self.quota

    def next_edit(self, site: Site) -> Mistake:
        """Most mistakes do no harm. So while the harmless changes are ahead, those come first that did harm in the recordings of `why`."""
        results = self.results()
        chance, truths = random.Random(f"{self.options.seed}/{self.name}/{len(results)}"), Counter(result.truth for result in results)
        lacks_harmless = truths["harmless"] < self.quota and truths["harmless"] <= truths["harmful"]
        if lacks_harmless and (truths["harmful"] >= self.quota or chance.random() < 0.5):
            return Mistake(HARMLESS_EDIT, chance.choice(harmless_edits(site.sound_files)))
        tried = {result.edit for result in results}
        mistakes = [mistake for mistake in mistakes_in(self.application, site.sound_files) if str(mistake) not in tried]
        recorded = {truth.fault for truth in Results(RECORDINGS / self.application.name).incidents().values()}
        likely = [mistake for mistake in mistakes if str(mistake) in recorded and not lacks_harmless]
        mistake = choose(likely or mistakes, Counter(), set(), 0, chance)
        if not mistake:
            raise Failure("all mistakes were tried")
        return mistake

    def observation(self) -> int:
        """A tool's first lane observes one revert for the full time."""
        is_first = self.name == next(lane for lane in self.options.lanes if lane.startswith(f"{self.tool}/"))
        is_due = is_first and all(result.observed_seconds < self.options.observe_once for result in self.results())
        return int(self.options.observe_once if is_due else self.options.observe)

    def await_calm(self, site: Site, has_visitor: bool) -> None:
        started = time.monotonic()
        if not site.stays_calm(self.timing.calm if has_visitor else 0):
            raise Failure(f"the site doesn't become calm; its last failed visit: {site.visitor.last_failure()}")
        site.visitor.is_away = not has_visitor
        within(self.timing.calm + 1, lambda: time.monotonic() - started >= self.timing.calm)

    def change_once(self, site: Site, installation: ToolInstallation) -> bool:
        """Returns whether the installation can be used again."""
        started, mistake = time.monotonic(), self.next_edit(site)
        number = sum(result.truth != "dropped" for result in self.results()) + LANES.index(self.name)
        result = Result(self.tool, self.application.name, installation.namespace, mistake.kind, str(mistake), visitor=number % 5 != 4)
        self.await_calm(site, result.visitor)
        change = Change(site, installation, mistake.edit.applied_to(site.sound_files), result, self.timing)
        change.play(self.observation())
        try:
            if result.truth != "harmless" or result.state not in ("Kept", "None"):
                change.repair()
            elif mistake.kind == HARMLESS_EDIT:
                site.sound_files = change.files
            if result.truth == "doubtful":
                change.repeat_without_guard()
        finally:
            result.seconds = round(time.monotonic() - started)
            with WRITING:
                result.append_to(self.options.output)
            say(f"{result.seconds} s, {result}")
        return not mistake.spoils and not result.blocked

    def use_installation(self, cluster: Cluster) -> None:
        installation = ToolInstallation(cluster, self.application, self.tool)
        site = Site(installation)
        try:
            site.open(None)
            say(f"{self.name} is installed in {installation.namespace}")
            if self.timing.watch:
                installation.guard("on", "--for", self.timing.watch)
            while not self.is_done() and self.change_once(site, installation):
                self.failures = 0
        finally:
            site.visitor.leaving.set()
            installation.remove()

    def run(self, cluster: Cluster) -> None:
        while not self.is_done() and self.failures < MAX_FAILURES_IN_A_ROW:
            try:
                self.use_installation(cluster)
            except Exception as error:
                self.failures += 1
                say(f"{self.name} has failed: {error if isinstance(error, Failure) else traceback.format_exc()}")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/applications/run", description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("action", choices=["build", "guard", "guard-score"])
    parser.add_argument("--lanes", nargs="+", choices=LANES, default=LANES, metavar="TOOL/APPLICATION", help="installations that run side by side")
    parser.add_argument("--output", type=Path, default=BUILD / "guarded.jsonl", help="file of the results; a run continues what it has")
    parser.add_argument("--changes", type=int, default=100, help="number of changes, of which half are harmful")
    parser.add_argument("--seed", type=int, default=1, help="decides the order of the edits")
    parser.add_argument("--for", dest="watch", default="20s", help="the guard's time")
    parser.add_argument("--calm", type=float, default=10, help="seconds without a change or a failed visit before each change")
    parser.add_argument("--patience", type=float, default=240, help="seconds after which a Guard counts as undecided")
    parser.add_argument("--observe", type=int, default=40, help="seconds for which Flux and Argo CD are observed after a revert")
    parser.add_argument("--observe-once", type=int, default=LONG_OBSERVATION, help="the same for one revert of each tool")
    parser.add_argument("--without-guard", action="store_true", help="only change, judge and repair, to try this test itself")
    return parser.parse_args()


def run_lanes(lanes: list[Lane]) -> None:
    with running_cluster([image for lane in lanes for image in lane.application.images]) as cluster:
        with running_gitops(cluster) if any(lane.tool in GITOPS for lane in lanes) else contextlib.nullcontext():
            # Ctrl-C doesn't wait for daemons.
            threads = [threading.Thread(target=lane.run, args=(cluster,), daemon=True) for lane in lanes]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()


def main() -> bool:
    options, known = parse_arguments(), catalog()
    lanes = [Lane(tool, known[name], options) for tool, name in (lane.split("/") for lane in options.lanes)]
    if options.action == "build":
        for lane in lanes:
            for image in lane.application.images:
                build(image)
        return True
    if options.action == "guard" and (unfinished := [lane for lane in lanes if not lane.is_done()]):
        options.output.parent.mkdir(parents=True, exist_ok=True)
        run_lanes(unfinished)
    print_scores(results_in(options.output))
    return options.action != "guard" or all(lane.is_done() for lane in lanes)


if __name__ == "__main__":
    # The cluster is then stopped in order, as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(0 if main() else 1)
