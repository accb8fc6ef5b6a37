"""The file with a line for each message and each case, and its scores. All times are seconds since 1970."""

import json
import math
import re
import statistics
import threading
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Literal

TARGETS = ("ntfy", "mail")
INSTALLATION = "first installation"
ALARM, ENDS = "🔴", ("✅", "⚪")
ALARM_SECONDS = 120
# The last message must be true once the site has worked for this long.
STEADY_SECONDS = 300
MAX_POSTS = 4


@dataclass(frozen=True)
class Post:
    target: str
    time: float
    title: str
    text: str


@dataclass(frozen=True)
class Line:
    time: float
    subject: str
    text: str

    @property
    def is_alarm(self) -> bool:
        return self.text.startswith(ALARM)


@dataclass
class Case:
    type: Literal["incident", "command"]
    kind: str
    namespace: str
    began: float
    what: str = ""
    # The first failed visit of the outage, the second crash, or the failure of a scheduled run.
    failed: float = 0
    evidence: str = ""
    # An alarm about the namespace was still in force when the incident began.
    had_alarm: bool = False
    repair_began: float = 0
    # When the site worked again. It is 0 if the repair has failed.
    recovered: float = 0
    # Messages up to this time belong to the case.
    ended: float = math.inf
    # The reason why the case doesn't count.
    dropped: str = ""

    def __str__(self) -> str:
        return f"{self.namespace}, {self.kind}: " + "; ".join(filter(None, (self.what, self.evidence, self.dropped and f"dropped: {self.dropped}")))


def names(text: str, namespace: str) -> bool:
    return bool(re.search(rf" in {namespace}(?![-\w])", text))


def open_alarms(lines: list[Line]) -> list[Line]:
    return [line for line in {line.subject: line for line in lines}.values() if line.is_alarm]


class Journal:
    def __init__(self, file: Path):
        self.file, self.writing = file, threading.Lock()
        self.is_closed = False
        entries = [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []
        self.posts = [Post(**entry["post"]) for entry in entries if "post" in entry]
        self.cases = [Case(**entry["case"]) for entry in entries if "case" in entry]

    def close(self) -> None:
        """Ignores later entries, which the end of the cluster would falsify."""
        self.is_closed = True

    def add(self, entry: Post | Case) -> None:
        if self.is_closed:
            return
        with self.writing, self.file.open("a") as lines:
            lines.write(json.dumps({type(entry).__name__.lower(): asdict(entry)}, ensure_ascii=False) + "\n")
            if isinstance(entry, Post):
                self.posts.append(entry)
            else:
                self.cases.append(entry)

    def posts_of(self, case: Case, target: str) -> list[Post]:
        return [post for post in self.posts if post.target == target and case.began <= post.time < case.ended and names(post.text, case.namespace)]

    def lines_of(self, case: Case, target: str) -> list[Line]:
        """Returns the alarms and ends about the case's namespace."""
        subject = re.compile(rf"(\S*) in {case.namespace}(?![-\w])")
        return [Line(post.time, match[1], text) for post in self.posts_of(case, target) for text in post.text.splitlines()
                if text.startswith((ALARM, *ENDS)) and (match := subject.search(text))]

    def alarm_time(self, case: Case) -> float:
        """Returns when both targets had a new alarm, or infinity. An alarm from before the case never counts."""
        return max(min((line.time for line in self.lines_of(case, target) if line.is_alarm), default=math.inf) for target in TARGETS)

    def delay(self, case: Case) -> float:
        return max(0, self.alarm_time(case) - case.failed)

    def ends_red(self, case: Case) -> bool:
        return any(line.is_alarm for target in TARGETS for line in self.lines_of(case, target)[-1:])

    def has_open_alarm(self, case: Case) -> bool:
        return any(open_alarms(self.lines_of(case, target)) for target in TARGETS)

    def ends_early(self, case: Case) -> bool:
        """Returns whether an end was the last word when the repair began."""
        before = [[line for line in self.lines_of(case, target) if line.time < case.repair_began] for target in TARGETS]
        return any(lines and not open_alarms(lines) for lines in before)

    def has_alarm(self, case: Case) -> bool:
        return any(line.is_alarm for target in TARGETS for line in self.lines_of(case, target))

    def alarms_afterwards(self, case: Case) -> bool:
        """Returns whether a red line arrived after the repair had worked."""
        lines = [line for target in TARGETS for line in self.lines_of(case, target)]
        return bool(case.repair_began and case.recovered) and any(line.is_alarm and line.time > case.recovered for line in lines)

    def count_posts(self, case: Case) -> int:
        return max(len(self.posts_of(case, target)) for target in TARGETS)

    def targets_differ(self, case: Case) -> bool:
        ntfy, mail = (Counter((line.text[0], line.subject) for line in self.lines_of(case, target)) for target in TARGETS)
        return ntfy != mail

    def stray_alarms(self) -> list[str]:
        """Returns the red lines that belong to no case, such as those about the node or a deleted namespace."""
        return [f"{time.strftime('%T', time.localtime(post.time))} {post.target}: {text}" for post in self.posts for text in post.text.splitlines()
                if text.startswith(ALARM) and not any(case.began <= post.time < case.ended and names(text, case.namespace) for case in self.cases)]

    def transcript(self, case: Case) -> str:
        """Returns the case as the receiver saw it. Mail is shown only if it differs from ntfy."""
        moments = {"first failure": case.failed, "repair begins": case.repair_began, "works again": case.recovered, "end of the case": case.ended}
        events = [(moment, f"({name})") for name, moment in moments.items() if moment]
        for target in TARGETS if self.targets_differ(case) else TARGETS[:1]:
            events += [(post.time, f"{target}: {text}") for post in self.posts_of(case, target) for text in post.text.splitlines()
                       if names(text, case.namespace)]
        return "\n".join([f"  {case}", *(f"    {moment - case.began:4.0f} s {text}" for moment, text in sorted(events, key=lambda event: event[0]))])


def findings(journal: Journal) -> dict[str, list[Case]]:
    """Returns the cases of each row of the table. An indented row lists doubtful cases."""
    def where(cases: list[Case], condition: Callable[[Case], object]) -> list[Case]:
        return list(filter(condition, cases))

    counted = where(journal.cases, lambda case: not case.dropped)
    incidents, commands = ([case for case in counted if case.type == name] for name in ("incident", "command"))
    steady = where(incidents, lambda case: case.recovered and case.ended - case.recovered >= STEADY_SECONDS)
    installations, others = where(commands, lambda case: case.kind == INSTALLATION), where(commands, lambda case: case.kind != INSTALLATION)
    return {
        "incidents": incidents,
        "  missed: no alarm (aim: none)": where(incidents, lambda case: journal.delay(case) == math.inf),
        f"  missed: late, after over {ALARM_SECONDS} s (aim: none)": where(incidents, lambda case: ALARM_SECONDS < journal.delay(case) < math.inf),
        "  began while an alarm was in force": where(incidents, lambda case: case.had_alarm),
        "  wrong last message: an end before the repair": where(incidents, journal.ends_early),
        f"  wrong last message: red {STEADY_SECONDS} s after it": where(steady, journal.ends_red),
        "  an earlier alarm's subject got no end": where(steady, lambda case: journal.has_open_alarm(case) and not journal.ends_red(case)),
        "  a red line after the site worked again": where(incidents, journal.alarms_afterwards),
        "  end unknown: failed repair, or out of time": where(incidents, lambda case: case not in steady and journal.has_open_alarm(case)),
        f"  over {MAX_POSTS} messages": where(incidents, lambda case: journal.count_posts(case) > MAX_POSTS),
        "harmless commands": others,
        "  with a false alarm (aim: none)": where(others, journal.has_alarm),
        "first installations, in addition": installations,
        "  with a false alarm, too (aim: none)": where(installations, journal.has_alarm),
        "all counted cases": counted,
        "  ntfy and mail differ": where(counted, journal.targets_differ),
        "all cases": journal.cases,
        "  dropped": where(journal.cases, lambda case: case.dropped),
    }


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):g} (max. {max(values):g})" if values else "-"


def print_scores(journal: Journal, shows_all: bool) -> None:
    rows = findings(journal)
    alarmed = [case for case in rows["incidents"] if journal.delay(case) < math.inf]
    ended = [case for case in alarmed if case.recovered and not journal.ends_red(case)]
    end_delays = [max(journal.lines_of(case, target)[-1].time for target in TARGETS) - case.recovered for case in ended]
    table = {
        **{name: str(len(cases)) for name, cases in rows.items()},
        "red lines outside all cases": str(len(journal.stray_alarms())),
        "median seconds from the failure to the alarm": spread([round(journal.delay(case)) for case in alarmed]),
        "median seconds from the recovery to the end": spread([round(delay) for delay in end_delays]),
        "median messages for an incident with an alarm": spread([journal.count_posts(case) for case in alarmed]),
    }
    print(*(f"{name:50}{value:>16}" for name, value in table.items()), sep="\n")
    print("\nKinds: " + ", ".join(f"{count} × {kind}" for kind, count in Counter(case.kind for case in rows["all counted cases"]).items()))
    for name, cases in rows.items():
        if cases and (name == "all cases" if shows_all else name.startswith(" ")):
            print(f"\n{name.strip()}", *map(journal.transcript, cases), sep="\n")
    if stray := journal.stray_alarms():
        print("\nred lines outside all cases", *stray, sep="\n  ")
