"""Judges the outcomes 5 to 7 from what was observed, with pure functions. verdict_test.py has their cases."""
import re
from collections.abc import Iterable, Iterator, Sequence
from enum import Enum
from typing import NamedTuple

MAX_OUTAGE_SECONDS = 30
START_SECONDS = 30  # for a Pod to run again, after which it is no longer an excuse
CALM_VISITS = 10  # so many answers in a row end an outage
REPORTED_SECONDS = 60  # a longer outage must be reported
HEARTBEAT_SECONDS, MISSED_SECONDS = 10, 30  # the interval, and the silence after which the monitor alerts
TRAVEL_SECONDS = 5  # a message can be this much later than the visitors, or earlier


class Pod(NamedTuple):
    machine: str
    part: str
    uid: str


class Census(NamedTuple):
    """The machines at one moment."""

    time: float
    serving: frozenset[str]  # those that have power, and on which the administrator has started Kubus
    entrances: frozenset[str]  # those that may hold the visitors' address
    running: frozenset[Pod]  # by their processes
    stopped: frozenset[str] = frozenset()  # the parts that the administrator is stopping or removing


class Visit(NamedTuple):
    time: float  # of its end
    error: str  # empty if the page arrived
    is_deleted: bool = False  # the administrator has deleted the entire site


class Knock(NamedTuple):
    """The latest attempt of a Pod to connect to a target."""

    time: float
    role: str
    machine: str
    target: str
    connected: bool
    successes: int  # since the Pod's start


class Line(NamedTuple):
    """A line of a message in the chat."""

    time: float
    text: str


class Duty(Enum):
    EXCUSED = "a part or the address is on no serving machine"
    STARTING = "a part is starting"
    OVERDUE = "a part should have started"
    RUNNING = "all parts run"


class Outage(NamedTuple):
    seconds: float = 0
    end: float = 0
    duty: Duty = Duty.EXCUSED
    error: str = ""


def duties(parts: frozenset[str], censuses: Iterable[Census]) -> Iterator[tuple[float, Duty]]:
    """Yields what a site with these parts owes its visitors at the time of each census.

    A Pod that has run is due whenever its machine serves, so a boot that doesn't start it, or an eviction without a successor, excuses the site only for START_SECONDS.
    It stays due until a new Pod of its part appears, another one does its work while its machine serves, or the administrator stops the part."""
    seen: set[Pod] = set()
    due: dict[Pod, float] = {}  # the last time at which the Pod ran or its machine was out of service
    for census in censuses:
        running = {pod for pod in census.running if pod.machine in census.serving}
        run = {pod.part for pod in running}
        released = census.stopped | {pod.part for pod in running - seen}
        seen |= running
        due = {pod: since if pod.machine in census.serving else census.time for pod, since in due.items()
               if pod.part not in released and not (pod.machine in census.serving and pod.part in run)}
        due |= dict.fromkeys(running, census.time)
        missing = {pod: census.time - since for pod, since in due.items() if pod.machine in census.serving}
        if not census.entrances & census.serving or parts - {pod.part for pod in missing}:
            yield census.time, Duty.EXCUSED
        elif parts <= run:
            yield census.time, Duty.RUNNING
        elif parts <= run | {pod.part for pod, seconds in missing.items() if seconds > START_SECONDS}:
            yield census.time, Duty.OVERDUE
        else:
            yield census.time, Duty.STARTING


def longest_outage(parts: frozenset[str], censuses: Iterable[Census], visits: Sequence[Visit]) -> Outage:
    """An outage lasts from a failed visit to the last one before CALM_VISITS answers, so it includes a site that fails every other visit.
    Times with an excuse don't count, but don't end the outage either."""
    ahead = list(duties(parts, censuses))[::-1]
    longest, duty, seconds, answers = Outage(), Duty.EXCUSED, 0.0, CALM_VISITS
    for previous, visit in zip(visits, visits[1:]):
        while ahead and ahead[-1][0] <= visit.time:
            duty = ahead.pop()[1]
        if answers >= CALM_VISITS:
            seconds = 0
        if duty in (Duty.RUNNING, Duty.OVERDUE):
            seconds += visit.time - previous.time
        answers = 0 if visit.error else answers + 1
        if visit.error and seconds > longest.seconds:
            longest = Outage(seconds, visit.time, duty, visit.error)
    return longest


def long_outages(visits: Iterable[Visit]) -> list[tuple[float, float]]:
    """Returns the first and the last failed visit of each outage that must be reported. A new or deleted site has none before its next answer."""
    spans: list[tuple[float, float]] = []
    answers, has_answered = CALM_VISITS, False
    for visit in visits:
        if visit.is_deleted:
            answers, has_answered = CALM_VISITS, False
        elif not visit.error:
            answers, has_answered = answers + 1, True
        elif has_answered:
            spans.append((visit.time if answers >= CALM_VISITS else spans.pop()[0], visit.time))
            answers = 0
    return [(start, end) for start, end in spans if end - start > REPORTED_SECONDS]


def is_reported(namespace: str, start: float, end: float, lines: Sequence[Line]) -> bool:
    """A line counts if it is about the site's namespace or a machine. An earlier one counts until another line about its object follows, as with a flapping Problem."""
    latest: dict[str, str] = {}
    for line in lines:
        subject = re.search("`[^`]+`", line.text)
        if not subject or not re.search(f"`{namespace}[`/]|`node/|member `", line.text):
            continue
        if line.time < start:
            latest[subject[0]] = line.text
        elif line.time <= end + TRAVEL_SECONDS and re.match("🔴|Deleted:|Stopped:", line.text):
            return True
    return any(text.startswith("🔴") and f"`{namespace}`" in text for text in latest.values())


def alert_faults(namespace: str, visits: Iterable[Visit], lines: Sequence[Line], heartbeats: Sequence[float], now: float) -> list[str]:
    """Judges outcome 7. An outage that lasts may still get its message. A monitor that never had a heartbeat misses none."""
    faults = []
    for start, end in long_outages(visits):
        outage = f"the outage from {start:.0f} s to {end:.0f} s"
        missed = any(max(last + MISSED_SECONDS, start) < min(following, end) for last, following in zip(heartbeats, [*heartbeats[1:], now]))
        if now > end + TRAVEL_SECONDS and not missed and not is_reported(namespace, start, end, lines):
            faults.append(f"{outage} caused no message and no missing heartbeat")
        faults += [f"at {line.time:.0f} s, during {outage}, the chat got: {line.text}" for line in lines
                   if start + TRAVEL_SECONDS < line.time < end - TRAVEL_SECONDS and "Resolved" in line.text and f"`{namespace}`" in line.text]
    return faults


def is_calm(visits: Sequence[Visit], since: float) -> bool:
    last = visits[-CALM_VISITS:]
    return len(last) == CALM_VISITS and all(visit.time > since and not visit.error for visit in last)


def breaches(knocks: Iterable[Knock]) -> list[Knock]:
    return [knock for knock in knocks if knock.role == "intruder" and knock.successes]


def missing_proofs(knocks: Iterable[Knock], since: float, machines: Iterable[str], targets: Sequence[str], with_friend: bool) -> list[str]:
    """The absence of a breach proves something only if each machine's intruder has tried each target, and the friend has reached it."""
    recent = [knock for knock in knocks if knock.time > since]
    tried = {(knock.machine, knock.target) for knock in recent if knock.role == "intruder"}
    reached = {knock.target for knock in recent if knock.role == "friend" and knock.connected}
    return ([f"the intruder on {machine} doesn't try {target}" for machine in sorted(machines) for target in targets if (machine, target) not in tried]
            + [f"the friend doesn't reach {target}" for target in targets if with_friend and target not in reached])
