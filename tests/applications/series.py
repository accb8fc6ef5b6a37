"""The incidents of one application, one after the other. An installation is used again for as long as its repairs succeed."""

import random
import shutil
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from .accidents import Accident, accidents_of
from .application import Application
from .cluster import Cluster
from .commands import Failure, say
from .incident import Dropped, Incident, now
from .live_site import Site, open_site
from .mistakes import Mistake, mistakes_in
from .plan import choose, shape_of
from .settings import read_files
from .truth import Drop, Results, Truth

MAX_FAILURES_IN_A_ROW = 3


@dataclass(frozen=True)
class Options:
    output: Path
    seed: int
    incidents: int
    calm_seconds: float
    tries_way_back: bool


class Series:
    def __init__(self, application: Application, options: Options):
        self.application, self.options = application, options
        self.results = Results(options.output / application.name)
        self.failures = 0

    def missing_numbers(self) -> list[int]:
        done = {truth.number for truth in self.results.incidents().values() if truth.harm == "visitor"}
        return [number for number in range(1, self.options.incidents + 1) if number not in done]

    def record(self, cluster: Cluster) -> None:
        mistakes = mistakes_in(self.application, read_files(self.application.deployment_files))
        while self.missing_numbers():
            try:
                with open_site(cluster, self.application) as site:
                    while self.missing_numbers() and self.try_next(site, mistakes):
                        self.failures = 0
            except Failure as failure:
                self.failures += 1
                if self.failures == MAX_FAILURES_IN_A_ROW:
                    raise
                say(f"{self.application.name} is installed again: {failure}")

    def next_incident(self, site: Site, mistakes: list[Mistake]) -> Incident:
        name, seed, number = self.application.name, self.options.seed, self.missing_numbers()[0]
        shape, drops = shape_of(seed, name, number), self.results.drops()
        tries = sum(drop.number == number for drop in drops)
        chance = random.Random(f"{seed}/{name}/{number}/{tries}")
        faults: list[Mistake | Accident] = [*mistakes] if shape.changed else [*accidents_of(site.installation)]
        recorded = Counter(truth.fault for truth in self.results.incidents().values())
        fault = choose(faults, recorded, {drop.fault for drop in drops}, tries, chance)
        if not fault:
            raise Failure(f"all faults for incident {number} were dropped")
        truth = Truth(name, self.application.set_aside, seed, number, site.installation.namespace, fault.kind, str(fault))
        return Incident(site, fault, shape, truth, chance)

    def try_next(self, site: Site, mistakes: list[Mistake]) -> bool:
        """Records an incident, or drops its fault. Returns whether the installation can be used again."""
        started = time.monotonic()
        if not shape_of(self.options.seed, self.application.name, self.missing_numbers()[0]).changed:
            site.take_back_harmless_mistake()
        recorded_since = now()
        if not site.stays_calm(self.options.calm_seconds):
            raise Failure(f"the site doesn't become calm; its last failed visit: {site.visitor.last_failure()}")
        incident = self.next_incident(site, mistakes)
        truth, folder, reason = incident.truth, self.results.folder / "unfinished", ""
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        try:
            incident.play(folder, recorded_since, self.options.tries_way_back)
        except Dropped as dropped:
            reason = str(dropped)
        site.installation.replace_waiting_pods()
        repaired = site.recovers()
        reason = reason or ("" if repaired else "the repair failed")
        truth.seconds = round(time.monotonic() - started)
        if reason:
            shutil.rmtree(folder)
        else:
            self.results.add_incident(truth, folder)
            reason = "" if truth.harm == "visitor" else "only the rollout stalled"
        if reason:
            self.results.add_drop(Drop(truth.number, truth.kind, truth.fault, reason, truth.seconds))
        say(f"{truth.application} {truth.number}, {truth.seconds} s, {reason or 'recorded'}: {truth.fault}")
        return repaired and not incident.fault.spoils
