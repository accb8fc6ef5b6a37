"""The file with a line for each guarded change, and its scores."""

import json
import statistics
from collections import Counter
from dataclasses import asdict, dataclass, field
from pathlib import Path

TOOLS = ("kubectl", "helm", "flux", "argocd", "compose")
LONG_OBSERVATION = 600
# What became of a harmful change. The first three meet the aim.
OUTCOMES = (
    REPAIRED := "reverted, and the site answered",
    STILL_BROKEN := "reverted, but the site still failed",
    BEYOND_REPAIR := "said to stay, and going back didn't repair it",
    SECRET := "said to stay, a Secret alone",
    STAYS := "said to stay, but going back repaired it",
    MISSED := "kept, unguarded or undecided",
)


@dataclass
class Result:
    tool: str
    application: str
    namespace: str
    # A kind of mistake, or "harmless edit".
    kind: str
    edit: str
    visitor: bool
    began: str = ""
    # The objects that the tool has changed.
    changed: list[str] = field(default_factory=list)
    # "harmful", "harmless", "doubtful" until the evidence suffices, or "dropped" if the tool changed nothing.
    truth: str = "doubtful"
    evidence: str = ""
    # The evidence at the revert was weak, so the change was made again without a guard.
    repeated: bool = False
    # The Guard's status. Without a Guard, the state is "None".
    state: str = "None"
    reason: str = ""
    rule: str = ""
    message: str = ""
    answered_afterwards: bool = False
    seconds_to_revert: float | None = None
    # After a revert under Flux or Argo CD. `brought_back` has the fields that returned, and the Guards that began.
    observed_seconds: int = 0
    brought_back: list[str] = field(default_factory=list)
    tool_shows_refusal: bool | None = None
    # Whether the site worked after the sound files were deployed again. It is None if that wasn't needed.
    repaired_by_hand: bool | None = None
    # The messages of Guards that reverted that repair.
    reverted_repairs: list[str] = field(default_factory=list)
    # The tool's error, if an earlier revert made it fail with a conflict or a refusal.
    blocked: str = ""
    seconds: int = 0

    def __str__(self) -> str:
        guard = " ".join(filter(None, (self.state, self.reason, self.rule, self.message)))
        return f"{self.tool} {self.application}{'' if self.visitor else ' (no visitor)'}: {self.edit}: {self.truth} ({self.evidence}); Guard: {guard} {self.blocked}".strip()

    def append_to(self, file: Path) -> None:
        with file.open("a") as lines:
            lines.write(json.dumps(asdict(self), ensure_ascii=False) + "\n")

    def outcome(self) -> str:
        if self.state == "Reverted":
            return REPAIRED if self.answered_afterwards else STILL_BROKEN
        if self.state != "Failed":
            return MISSED
        if self.reason == "Problem" and self.changed and all(name.startswith("secret/") for name in self.changed):
            return SECRET
        return BEYOND_REPAIR if self.repaired_by_hand is False else STAYS


def results_in(file: Path) -> list[Result]:
    return [Result(**json.loads(line)) for line in file.read_text().splitlines()] if file.exists() else []


def measures(results: list[Result]) -> dict[str, str]:
    harmful, harmless = ([result for result in results if result.truth == truth] for truth in ("harmful", "harmless"))
    outcomes = Counter(result.outcome() for result in harmful)
    delays = [result.seconds_to_revert for result in harmful if result.seconds_to_revert is not None]
    observed = [result for result in results if result.observed_seconds]
    return {
        "1. harmful: reverted or beyond repair (aim: 94 %)": f"{sum(outcomes[outcome] for outcome in OUTCOMES[:3])} of {len(harmful)}",
        **{f"     {outcome}": str(outcomes[outcome]) for outcome in OUTCOMES},
        "2. harmless: reverted (aim: none)": f"{sum(result.state == 'Reverted' for result in harmless)} of {len(harmless)}",
        "     not kept for another reason": str(sum(result.state not in ("Reverted", "Kept") for result in harmless)),
        "     reverted repairs, not counted above": str(sum(len(result.reverted_repairs) for result in results)),
        "3. first failed request to revert, median (aim: 30 s)": f"{statistics.median(delays):.0f} s of {len(delays)}" if delays else "-",
        "4. brought back (aim: none)": f"{sum(bool(result.brought_back) for result in observed)} of {len(observed)}",
        "     observed for ten minutes": str(sum(result.observed_seconds >= LONG_OBSERVATION for result in observed)),
        "     the tool showed the refusal": str(sum(bool(result.tool_shows_refusal) for result in observed)),
        "the tool was blocked after a revert": str(sum(bool(result.blocked) for result in results)),
        "without a visitor": str(sum(not result.visitor for result in harmful + harmless)),
        "doubtful, not counted above": str(sum(result.truth == "doubtful" for result in results)),
        "dropped, because the tool changed nothing": str(sum(result.truth == "dropped" for result in results)),
    }


def print_scores(results: list[Result]) -> None:
    columns = {"all": measures(results), **{tool: measures([result for result in results if result.tool == tool]) for tool in TOOLS}}
    print(" " * 54 + "".join(f"{name:>12}" for name in columns))
    for measure in columns["all"]:
        print(f"{measure:54}" + "".join(f"{column[measure]:>12}" for column in columns.values()))
    for tool in TOOLS:
        if seconds := sorted(result.observed_seconds for result in results if result.tool == tool and result.observed_seconds):
            print(f"Seconds for which {tool} was observed: {', '.join(map(str, seconds))}")
    lists = {
        **{f"Harmful: {name}": [result for result in results if result.truth == "harmful" and result.outcome() == name] for name in OUTCOMES[1:]},
        "Harmless, but not kept": [result for result in results if result.truth == "harmless" and result.state != "Kept"],
        "The repair was reverted": [result for result in results if result.reverted_repairs],
        "The tool was blocked after a revert": [result for result in results if result.blocked],
        "Brought back": [result for result in results if result.brought_back],
        "Doubtful, or decided by a repetition": [result for result in results if result.truth == "doubtful" or result.repeated],
    }
    for title, listed in lists.items():
        if listed:
            print(f"\n{title}", *listed, sep="\n  ")
