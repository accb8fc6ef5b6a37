"""Prints how often `why` was right in the recorded incidents."""

import argparse
import json
import os
import sys
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .commands import BIN, BUILD, RECORDINGS, attempt
from .truth import Results, Truth

GRADES = {"recorded": "cause", "inferred": "likely cause"}


@dataclass(frozen=True)
class Verdict:
    """What an answer puts first."""

    grade: str = ""
    revision: int | None = None
    workload: str = ""

    def is_right(self, truth: Truth) -> bool:
        return self.revision in truth.release if truth.release else self.workload == truth.workload


def answer_in(output: str) -> dict[str, Any] | None:
    """Reads the output of `kubus why -o json`. Returns None for an error in its place."""
    try:
        return dict([entry["answer"] for entry in json.loads(output) if "answer" in entry][-1])
    except (ValueError, IndexError):
        return None


def verdict_of(output: str) -> Verdict:
    answer = answer_in(output)
    if not answer:
        return Verdict()
    if "change" in answer.get("bestGuess", {}):
        return Verdict("", answer["bestGuess"]["change"]["revision"])
    if "cause" in answer:
        return Verdict(GRADES.get(answer["certainty"], ""), answer["cause"]["revision"])
    place = answer.get("place") or answer.get("root", answer)["subject"]
    candidates = [change["revision"] for change in answer["otherChanges"] if not change.get("cleared")]
    # An answer prints a fault before its candidates.
    first = candidates[0] if candidates and not {"localFault", "fault", "bestGuess"} & answer.keys() else None
    return Verdict("", first, f"{place['kind'].lower()}/{place['name']}")


def replayed_answer(folder: Path, truth: Truth) -> str:
    return attempt(BIN / "kubus", "why", truth.question, "-n", truth.namespace, "--file", folder / "recording.kubus", "-o", "json").stdout


Judged = list[tuple[Truth, Verdict]]


@dataclass(frozen=True)
class Row:
    measure: str
    count: int
    total: int
    # The aim, in percent.
    least: int = 0
    most: int = 100

    def misses_aim(self) -> bool:
        return not self.least * self.total <= 100 * self.count <= self.most * self.total

    def result(self) -> str:
        return f"{self.count} of {self.total}" + (f" ({100 * self.count / self.total:.0f} %)" if self.total else "")

    def aim(self) -> str:
        return f"{self.least} %" if self.least else {0: "none", 100: "-"}.get(self.most, f"at most {self.most} %")


def row(measure: str, judged: Judged, counts: Callable[[Truth, Verdict], bool], least: int = 0, most: int = 100) -> Row:
    return Row(measure, sum(counts(truth, verdict) for truth, verdict in judged), len(judged), least, most)


def is_right(truth: Truth, verdict: Verdict) -> bool:
    return verdict.is_right(truth)


def is_wrong(truth: Truth, verdict: Verdict) -> bool:
    return not verdict.is_right(truth)


def is_latest(truth: Truth, _: Verdict) -> bool:
    return bool(set(truth.latest_release) & {*truth.release, *truth.restarts})


def rows(judged: Judged) -> list[Row]:
    harmful = [(truth, verdict) for truth, verdict in judged if truth.harm == "visitor"]
    stalled = [(truth, verdict) for truth, verdict in judged if truth.harm == "rollout"]
    changed = [(truth, verdict) for truth, verdict in harmful if truth.release]
    unchanged = [(truth, verdict) for truth, verdict in harmful if not truth.release]
    tried = [(truth, verdict) for truth, verdict in changed if truth.repaired_by_way_back is not None]
    graded = {grade: [(truth, verdict) for truth, verdict in harmful if verdict.grade == grade] for grade in GRADES.values()}
    return [
        row("faults from a change: the first candidate is the true release", changed, is_right, least=90),
        row('the same, graded "likely cause" or better', changed, lambda truth, verdict: verdict.is_right(truth) and bool(verdict.grade), least=80),
        row("faults without a change: the right workload comes first", unchanged, is_right, least=80),
        row('answers graded "cause" that are wrong', graded["cause"], is_wrong, most=0),
        row('answers graded "likely cause" that are wrong', graded["likely cause"], is_wrong, most=5),
        row("the way back that was offered live repairs the site", tried, lambda truth, _: bool(truth.repaired_by_way_back)),
        row("blaming the latest release: right for faults from a change", changed, is_latest),
        row("blaming the latest release: right for all faults", harmful, is_latest),
        row("stalled rollouts, which no other row counts: the first candidate is the true release", stalled, is_right),
    ]


def main() -> bool:
    parser = argparse.ArgumentParser(prog="tests/applications/score", description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path, default=BUILD / "incidents")
    parser.add_argument("--set-aside", action="store_true", help="score only the applications that are set aside; otherwise their answers aren't read")
    parser.add_argument("--replay", action="store_true", help="ask the present programs about each recording, instead of reading the live answers")
    parser.add_argument("--misses", action="store_true", help="also list the incidents whose answer is wrong or missing")
    parser.add_argument("--check", action="store_true", help="replay the repository's recordings, and fail if an aim is missed")
    arguments = parser.parse_args()
    if arguments.check:
        arguments.folder, arguments.replay, arguments.misses = RECORDINGS, True, True
    if not arguments.folder.is_dir():
        parser.error(f"{arguments.folder} doesn't exist; `tests/applications/run record` creates it")
    applications = [Results(folder) for folder in sorted(arguments.folder.iterdir())]
    groups = {False, True} if arguments.check else {arguments.set_aside}
    truths = {folder: truth for results in applications for folder, truth in results.incidents().items() if truth.set_aside in groups}
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        answers = pool.map(replayed_answer, truths, truths.values()) if arguments.replay else [(folder / "why.json").read_text() for folder in truths]
    judged = {folder: (truth, verdict_of(answer)) for (folder, truth), answer in zip(truths.items(), answers, strict=True)}
    table = rows(list(judged.values()))
    print("| Measure | Result | Aim |\n|---|---|---|")
    for one in table:
        print(f"| {one.measure} | {one.result()} | {one.aim()} |")
    scored = {truth.application for truth in truths.values()}
    drops = Counter(drop.reason for results in applications if results.folder.name in scored for drop in results.drops())
    print(f"\nApplications: {', '.join(sorted(scored)) or 'none'}.")
    print(f"Dropped faults: {', '.join(f'{count} ({reason})' for reason, count in drops.most_common()) or 'none'}.")
    for folder, (truth, verdict) in judged.items():
        if arguments.misses and not verdict.is_right(truth):
            print(f"{folder}: {truth.fault}")
    return not arguments.check or (bool(judged) and not any(one.misses_aim() for one in table))


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
