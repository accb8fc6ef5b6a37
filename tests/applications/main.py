"""Builds the images of real applications, checks that they work, and records incidents in them."""

import argparse
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path

from .application import Application, catalog
from .cluster import Cluster, running_cluster
from .commands import BUILD, RECORDINGS, say
from .images import build
from .live_site import open_site
from .mistakes import mistakes_in
from .series import Options, Series
from .settings import read_files
from .truth import INCIDENTS


def check(cluster: Cluster, application: Application) -> None:
    """Proves that each version works in a new installation. Otherwise a wrong version would only be a broken image."""
    mistakes = mistakes_in(application, read_files(application.deployment_files))
    for edit in [None, *(mistake.edit for mistake in mistakes if mistake.kind == "wrong version" and mistake.spoils)]:
        started = time.monotonic()
        with open_site(cluster, application, edit):
            say(f"{application.name} works after {time.monotonic() - started:.0f} s with {edit.value if edit else 'its own files'}")


def side_by_side(applications: list[Application], width: int, work: Callable[[Cluster, Application], None]) -> bool:
    """Gives each group a new cluster, which needs the disk only for that group's images. Returns whether all work has succeeded."""
    failed = []

    def lane(cluster: Cluster, application: Application) -> None:
        try:
            work(cluster, application)
        except Exception:
            say(f"{application.name} has failed: {traceback.format_exc()}")
            failed.append(application)

    for first in range(0, len(applications), width):
        group = applications[first : first + width]
        with running_cluster([image for application in group for image in application.images]) as cluster:
            # Ctrl-C doesn't wait for daemons.
            threads = [threading.Thread(target=lane, args=(cluster, application), daemon=True) for application in group]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
    return not failed


def parse_arguments(names: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/applications/run", description=__doc__)
    parser.add_argument("action", choices=["build", "check", "mistakes", "record"], help="mistakes: list those that the generator derives")
    parser.add_argument("applications", nargs="*", metavar="APPLICATION", help=f"by default all: {', '.join(names)}")
    parser.add_argument("--output", type=Path, default=BUILD / "incidents", help="folder of the incidents; a run continues what it has")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--incidents", type=int, default=INCIDENTS, help=f"number of incidents for each application (default: {INCIDENTS})")
    parser.add_argument("--side-by-side", type=int, default=6, help="number of applications in one cluster (default: 6)")
    parser.add_argument("--calm", type=float, default=40, help="seconds without a change or a failed visit before each incident (default: 40)")
    parser.add_argument("--way-back", action="store_true", help="after a mistake, first try whether the offered way back repairs the site")
    parser.add_argument("--keep", action="store_true", help="at the end, replace the recordings in the repository by these")
    arguments = parser.parse_args()
    if unknown := set(arguments.applications) - set(names):
        parser.error(f"there is no application {', '.join(sorted(unknown))}; --help lists them")
    return arguments


def main() -> bool:
    known = catalog()
    arguments = parse_arguments(list(known))
    applications = [known[name] for name in arguments.applications or known]
    if arguments.action == "mistakes":
        for application in applications:
            for mistake in mistakes_in(application, read_files(application.deployment_files)):
                print(f"{application.name}: {mistake.kind}: {mistake}")
        return True
    for application in applications:
        for image in application.images:
            build(image)
    if arguments.action == "check":
        return side_by_side(applications, arguments.side_by_side, check)
    if arguments.action == "record":
        options = Options(arguments.output.resolve(), arguments.seed, arguments.incidents, arguments.calm, arguments.way_back)
        unfinished = [application for application in applications if Series(application, options).missing_numbers()]
        if not side_by_side(unfinished, arguments.side_by_side, lambda cluster, application: Series(application, options).record(cluster)):
            return False
        for application in applications if arguments.keep else []:
            Series(application, options).results.keep_in(RECORDINGS)
    return True


if __name__ == "__main__":
    # The cluster is then stopped in order, as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(0 if main() else 1)
