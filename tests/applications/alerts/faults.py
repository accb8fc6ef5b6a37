"""Incidents. Each function causes one, proves it without Kubus' Problems, waits for the alarm, and repairs it. It raises Dropped without proof."""

import json
import os
import random
import signal
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass

from ..accidents import accidents_of, pod_of, processes_of
from ..commands import RECORDINGS, within
from ..incident import Dropped
from ..installation import Object, name_of
from ..live_site import Site
from ..mistakes import mistakes_in
from ..plan import choose
from ..truth import Results
from ..visitor import JUDGED_VISITS, Visit
from .scores import Case, Journal

# A fault stays until the alarm arrives, within these limits.
MIN_SECONDS, MAX_SECONDS = 65, 150
# A shorter outage needs no alarm.
OUTAGE_SECONDS = 60
HARM_SECONDS = 45
SCHEDULE_SECONDS = 60


def latest_outage(visits: list[Visit]) -> list[Visit]:
    """Returns the visits from an outage's first failure to its last. Three good visits in a row end an outage."""
    failures = [index for index, visit in enumerate(visits) if visit.error]
    starts = [index for previous, index in zip([-JUDGED_VISITS - 1, *failures], failures) if index - previous > JUDGED_VISITS]
    return visits[starts[-1] : failures[-1] + 1] if failures else []


@dataclass
class Fault:
    site: Site
    case: Case
    journal: Journal
    chance: random.Random

    def has_waited(self, since: float) -> bool:
        return time.time() - since >= (MIN_SECONDS if self.journal.alarm_time(self.case) <= time.time() else MAX_SECONDS)

    def keep_outage(self, since: float) -> None:
        visitor, caused, epoch = self.site.visitor, time.monotonic(), time.time() - time.monotonic()
        while True:
            time.sleep(1)
            outage = latest_outage(visitor.since(since))
            lasts = bool(outage) and not visitor.is_served(outage[-1].started)
            if lasts and self.has_waited(outage[0].started + epoch):
                break
            if outage and not lasts and outage[-1].started - outage[0].started >= OUTAGE_SECONDS:
                break
            if not lasts and time.monotonic() - caused > HARM_SECONDS:
                raise Dropped("the outage ended within a minute" if outage else "no visit failed")
        errors = [visit.error for visit in outage if visit.error]
        self.case.failed, self.case.evidence = outage[0].started + epoch, f"{len(errors)} of {len(outage)} visits failed, the last with {errors[-1]}"
        if 2 * len(errors) <= len(outage):
            raise Dropped("most visits succeeded")
        self.case.repair_began = time.time() if lasts else outage[-1].started + epoch

    def mistake(self) -> None:
        """Another version is left out, because its image isn't imported."""
        installation, application = self.site.installation, self.site.installation.application
        recorded = self.recorded_faults()
        likely = [mistake for mistake in mistakes_in(application, self.site.sound_files)
                  if not mistake.spoils and str(mistake).replace(f"{application.host_suffix}.", ".") in recorded]
        mistake = choose(likely, self.tried(), set(), 0, self.chance)
        assert mistake
        self.case.what, since = str(mistake), time.monotonic()
        installation.deploy(str(mistake), mistake.edit.applied_to(self.site.sound_files))
        self.keep_outage(since)
        installation.deploy("the repair", self.site.sound_files)

    def accident(self) -> None:
        """A crowd is left out, because it would slow down the other sites too."""
        recorded = self.recorded_faults()
        likely = [accident for accident in accidents_of(self.site.installation) if not accident.spoils and str(accident) in recorded]
        accident = choose(likely, self.tried(), set(), 0, self.chance)
        assert accident
        self.case.what, since = str(accident), time.monotonic()
        with accident.happen(self.site.installation):
            self.keep_outage(since)

    def recorded_faults(self) -> set[str]:
        """Returns the faults that did harm in the recordings of `why`. Most other faults do none, and would waste a round."""
        return {truth.fault for truth in Results(RECORDINGS / self.site.installation.application.name).incidents().values()}

    def tried(self) -> Counter[str]:
        return Counter(case.what for case in self.journal.cases if case.namespace.startswith(self.site.installation.application.name))

    def crash(self, workload: Object) -> None:
        def restarts() -> int:
            return int(pod_of(self.site.installation, workload)["status"]["containerStatuses"][0]["restartCount"])

        before, self.case.failed = restarts(), time.time()
        os.kill(processes_of(pod_of(self.site.installation, workload))[0], signal.SIGKILL)
        if not within(60, lambda: restarts() > before):
            raise Dropped("the container wasn't restarted")

    def two_crashes(self) -> None:
        """Only the second crash needs an alarm, so the delay counts from then."""
        workload, since = self.chance.choice(self.site.installation.workloads()), time.monotonic()
        self.case.what = f"SIGKILL for {name_of(workload)}"
        self.crash(workload)
        if not self.site.recovers():
            raise Dropped("the site didn't recover from the first crash")
        time.sleep(self.chance.uniform(5, 30))
        self.crash(workload)
        self.case.recovered = time.time() if self.site.recovers() else 0
        within(MAX_SECONDS, lambda: self.has_waited(self.case.failed))
        self.case.evidence = f"two restarts, and {sum(bool(visit.error) for visit in self.site.visitor.since(since))} failed visits"

    def schedule(self, script: str) -> None:
        installation = self.site.installation
        image = installation.workloads()[0]["spec"]["template"]["spec"]["containers"][0]["image"]
        pod = {"restartPolicy": "Never", "terminationGracePeriodSeconds": 1, "containers": [{"name": "export", "image": image, "command": ["sh", "-c", script]}]}
        job = {"backoffLimit": 0, "template": {"metadata": {"labels": {"job": "export"}}, "spec": pod}}
        spec = {"schedule": "* * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": job}}
        (installation.folder / "job.json").write_text(json.dumps({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "export"}, "spec": spec}))
        installation.as_user("kubectl", "apply", "-f", "job.json")

    def await_run(self, phase: str) -> Object:
        def runs() -> list[Object]:
            return [pod for pod in self.site.installation.pods() if "job" in pod["metadata"]["labels"] and pod["status"]["phase"] == phase]

        if not within(SCHEDULE_SECONDS + 30, runs):
            raise Dropped(f"no run of the CronJob is {phase}")
        return runs()[0]

    def bad_job(self, script: str, phase: str, grace: float) -> None:
        self.case.what = f"a CronJob runs `{script}` every minute"
        self.schedule(script)
        pod = self.await_run(phase)["metadata"]
        self.case.failed, self.case.evidence = time.time() + grace, f"the Pod {pod['name']} is {phase}"
        within(grace + MAX_SECONDS, lambda: self.has_waited(self.case.failed))
        self.case.repair_began = time.time()
        self.schedule("true")
        if phase == "Running":
            self.site.installation.as_user("kubectl", "delete", "job", pod["ownerReferences"][0]["name"])
        self.await_run("Succeeded")


# By kind: its share of 40 incidents, and its function. A run that hangs has failed when the next one is due.
INCIDENTS: dict[str, tuple[int, Callable[[Fault], None]]] = {
    "mistake": (21, Fault.mistake),
    "accident": (10, Fault.accident),
    "two crashes": (5, Fault.two_crashes),
    "failing CronJob": (2, lambda fault: fault.bad_job("echo no space left on device; exit 1", "Failed", 0)),
    "hanging CronJob": (2, lambda fault: fault.bad_job("sleep 3600", "Running", SCHEDULE_SECONDS)),
}
