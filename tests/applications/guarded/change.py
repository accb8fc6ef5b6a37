"""One guarded change: the release, the Guard's end, the truth, and the repair. The truth never rests on what a Guard says."""

import time
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ..commands import Failure, within
from ..incident import now
from ..installation import Object, containers_of, is_stuck, name_of
from ..live_site import SETTLE_SECONDS, Site
from ..settings import Files
from .scores import Result
from .tools import GITOPS, ToolInstallation

HARMLESS_EDIT = "harmless edit"
ENDED = ("Kept", "Reverted", "Failed")
# A Guard appears about two seconds after the last write of a release.
GUARD_DELAY = 6
NEVER_READY_SECONDS = 50
HARMS = {"visitor": "visits fail", "rollout": "the rollout stalls", None: "the site works"}

Fields = dict[tuple[str, ...], Any]


@dataclass(frozen=True)
class Timing:
    # Without a watch, nothing is put under guard.
    watch: str | None
    calm: float
    patience: float


def leaves(value: Any, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Any]]:
    if not isinstance(value, dict | list):
        yield path, value
        return
    for key, member in value.items() if isinstance(value, dict) else enumerate(value):
        yield from leaves(member, (*path, str(key)))


def state_of(guard: Object) -> str:
    return str(guard.get("status", {}).get("state", "Pending"))


def is_ready(pod: Object) -> bool:
    return all(container["ready"] for container in containers_of(pod) or [{"ready": False}])


def age_of(timestamp: str) -> float:
    return time.time() - datetime.fromisoformat(timestamp).timestamp()


class Change:
    def __init__(self, site: Site, installation: ToolInstallation, files: Files, result: Result, timing: Timing):
        self.site, self.installation, self.files, self.result, self.timing = site, installation, files, result, timing
        self.earlier_guards: set[str] = set()
        self.forget_guards()
        self.old_pods = {pod["metadata"]["uid"] for pod in installation.pods()}
        self.began = time.monotonic()
        self.rolled_out: float | None = None
        # The longest time for which a new Pod had been unready when the revert began.
        self.unready_seconds = 0.0

    def guards(self) -> list[Object]:
        """Returns the Guards of the releases since `forget_guards`, the oldest first."""
        guards = self.installation.cluster.objects("guards", self.installation.namespace)
        new = [guard for guard in guards if guard["metadata"]["uid"] not in self.earlier_guards and guard["spec"].get("release")]
        return sorted(new, key=lambda guard: guard["metadata"]["creationTimestamp"])

    def forget_guards(self) -> None:
        self.earlier_guards |= {guard["metadata"]["uid"] for guard in self.guards()}

    def fields(self) -> Fields:
        objects = self.installation.cluster.objects("deployments,statefulsets,services,ingresses,configmaps,secrets", self.installation.namespace)
        own = [item for item in objects if item.get("type") != "helm.sh/release.v1"]
        return dict(leaf for item in own for leaf in leaves(item.get("spec") or item.get("data") or {}, (name_of(item),)))

    def deploy(self, what: str, files: Files) -> None:
        self.installation.deploy(what, files)
        output = " ".join(self.installation.last_output.split())
        # Flux and Argo CD can still show the refusal of the commit before.
        if self.result.tool not in GITOPS and ("conflict" in output or "kubus guard allow" in output):
            self.result.blocked = output[-400:]

    def play(self, observation: int) -> None:
        result, before = self.result, self.fields()
        result.began = now()
        self.deploy(result.edit, self.files)
        # Argo CD names its commit before it has written everything.
        within(GUARD_DELAY, lambda: self.fields() != before and (result.tool not in GITOPS or self.guards()))
        after = self.fields()
        written = {path: after.get(path) for path in before | after if before.get(path) != after.get(path)}
        result.changed = sorted({path[0] for path in written})
        if not written and not self.guards():
            result.truth, result.evidence = "dropped", " ".join(self.installation.last_output.split())[-300:]
            return
        status = self.await_verdict()
        self.site.visitor.is_away = False
        if result.state == "Reverted":
            self.judge_revert(status, written, observation)
            return
        harm = self.site.harm_of_release()
        result.truth, result.evidence = "harmful" if harm else "harmless", HARMS[harm]
        result.answered_afterwards = harm != "visitor"

    def evidence_of_harm(self, pods: list[Object]) -> str:
        """Visits that fail during a rollout prove nothing, because most of these applications stop their old Pod first."""
        if stuck := next(filter(is_stuck, pods), None):
            return f"the new Pod {stuck['metadata']['name']} crashes or can't start"
        self.rolled_out = (self.rolled_out or time.monotonic()) if self.site.is_rolled_out() else None
        if self.rolled_out and self.site.visitor.is_harmed(self.rolled_out + SETTLE_SECONDS):
            return "visits fail after the rollout"
        return ""

    def await_verdict(self) -> Object:
        """Collects evidence until a revert begins. Returns the status of the Guard that decides."""
        result, released = self.result, time.monotonic()

        def has_ended() -> bool:
            pods = [pod for pod in self.installation.pods() if pod["metadata"]["uid"] not in self.old_pods]
            evidence, states = self.evidence_of_harm(pods), {state_of(guard) for guard in self.guards()}
            if not states & {"Reverting", "Reverted"}:
                result.evidence = evidence
                self.unready_seconds = max((age_of(pod["metadata"]["creationTimestamp"]) for pod in pods if not is_ready(pod)), default=0)
            return states <= set(ENDED) and time.monotonic() - released > GUARD_DELAY * (1 if states else 3)

        if self.timing.watch:
            within(self.timing.patience, has_ended)
        guards = self.guards()
        if not guards:
            return {}
        guard = next((guard for guard in guards if state_of(guard) == "Reverted"), guards[-1])
        status: Object = guard.get("status", {})
        result.state = state_of(guard)
        result.reason, result.rule, result.message = (status.get(name) or "" for name in ("reason", "rule", "message"))
        return status

    def judge_revert(self, status: Object, written: Fields, observation: int) -> None:
        result, ended = self.result, time.monotonic() - age_of(status["endTime"])
        failed = [visit.started for visit in self.site.visitor.since(self.began) if visit.error and visit.started < ended]
        result.seconds_to_revert = round(ended - failed[0], 1) if failed else None
        self.forget_guards()
        if status.get("partial"):
            present = self.fields()
            written = {path: value for path, value in written.items() if present.get(path) != value}
        seen, back = time.monotonic(), set[str]()

        def observe() -> bool:
            """Returns whether the site answers. A write between two looks would start a Guard."""
            if result.tool in GITOPS:
                present = self.fields()
                back.update(("/".join(path) for path, value in written.items() if present.get(path) == value), map(name_of, self.guards()))
            return self.site.visitor.is_served(seen)

        result.answered_afterwards = within(self.site.rollout_seconds + 30, observe)
        # On a busy machine a sound Pod is slow too, so the earlier version's return is the measure.
        if not result.evidence and self.unready_seconds > max(NEVER_READY_SECONDS, 2 * (time.monotonic() - ended)):
            result.evidence = f"a new Pod wasn't ready after {self.unready_seconds:.0f} s"
        if result.evidence and result.kind != HARMLESS_EDIT:
            result.truth = "harmful"
        if result.tool in GITOPS:
            while time.monotonic() - ended < observation:
                time.sleep(2)
                observe()
            result.observed_seconds, result.brought_back = round(time.monotonic() - ended), sorted(back)
            result.tool_shows_refusal = "kubus guard allow" in self.installation.gitops("status")

    def repair(self) -> None:
        """Deploys the sound files, and ends the refusals, so that a later change may have the same values. Raises Failure if the site stays broken."""
        self.forget_guards()
        self.site.visitor.is_away = False
        self.deploy("the repair", self.site.sound_files)
        released = time.monotonic()
        self.installation.replace_waiting_pods()
        self.result.repaired_by_hand = self.site.recovers()
        ended = within(90, lambda: time.monotonic() - released > GUARD_DELAY and all(state_of(guard) in ENDED for guard in self.guards()))
        self.result.reverted_repairs += [guard["status"]["message"] for guard in self.guards() if state_of(guard) == "Reverted"]
        if self.result.reverted_repairs:
            self.result.repaired_by_hand = None
        if not self.result.repaired_by_hand or not ended:
            raise Failure("the repair has failed, or its Guard doesn't end")
        if self.timing.watch and "refuses its values" in self.installation.guard("status"):
            self.installation.guard("allow")

    def repeat_without_guard(self) -> None:
        self.installation.guard("off")
        before = self.fields()
        self.deploy(self.result.edit, self.files)
        if self.result.blocked or not within(GUARD_DELAY, lambda: self.fields() != before):
            raise Failure("the change can't be repeated, so it stays doubtful")
        harm = self.site.harm_of_release()
        self.result.truth, self.result.evidence = "harmful" if harm else "harmless", f"without a guard, {HARMS[harm]}"
        self.result.repeated = True
        self.deploy("the repair", self.site.sound_files)
        self.installation.replace_waiting_pods()
        if not self.site.recovers():
            raise Failure("the repair after the repetition has failed")
        self.installation.guard("on", "--for", str(self.timing.watch))
