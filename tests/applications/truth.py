"""The files of a run: a folder for each application, with a folder for each incident and a list of the dropped faults."""

import json
import shutil
from dataclasses import asdict, dataclass, field
from pathlib import Path

# For each application, by default.
INCIDENTS = 25


@dataclass
class Truth:
    application: str
    set_aside: bool
    seed: int
    number: int
    namespace: str
    kind: str
    fault: str
    # The time before which the site was calm and nothing was done. The recording includes that calm.
    began: str = ""
    # The revisions of the true release. Without a change it is empty, and `workload` names the faulty one.
    release: list[int] = field(default_factory=list)
    workload: str = ""
    # The revisions of the restarts that let the true release take effect.
    restarts: list[int] = field(default_factory=list)
    # Each has `when`, `what` and `revisions`.
    harmless: list[dict[str, object]] = field(default_factory=list)
    # "visitor", or "rollout" if old Pods served the visitor while new ones failed.
    harm: str = ""
    error: str = ""
    url: str = ""
    # The argument of `kubus why`: the URL, or the workload whose rollout has stalled.
    question: str = ""
    asked: str = ""
    # The revisions of the newest release that `kubus releases` listed then.
    latest_release: list[int] = field(default_factory=list)
    # With --way-back: the commands that the answer has offered, and whether they alone have repaired the site.
    way_back: list[str] = field(default_factory=list)
    repaired_by_way_back: bool | None = None
    seconds: int = 0


@dataclass
class Drop:
    number: int
    kind: str
    fault: str
    reason: str
    seconds: int


class Results:
    """The results of one application. An incident exists once its truth does, so an interrupted one is repeated."""

    def __init__(self, folder: Path):
        self.folder = folder

    def incidents(self) -> dict[Path, Truth]:
        return {file.parent: Truth(**json.loads(file.read_text())) for file in sorted(self.folder.glob("*/truth.json"))}

    def drops(self) -> list[Drop]:
        file = self.folder / "dropped.jsonl"
        return [Drop(**json.loads(line)) for line in file.read_text().splitlines()] if file.exists() else []

    def add_incident(self, truth: Truth, files: Path) -> None:
        """Takes the folder with the answers and the recording. A stalled rollout is kept beside the numbered incidents."""
        (files / "truth.json").write_text(json.dumps(asdict(truth), indent=1, ensure_ascii=False) + "\n")
        stalled = len(list(self.folder.glob("stalled-*")))
        files.rename(self.folder / (f"{truth.number:03}" if truth.harm == "visitor" else f"stalled-{stalled + 1:03}"))

    def keep_in(self, recordings: Path) -> None:
        """Replaces the application's recordings that CI scores. They need neither the live answers nor the stalled rollouts."""
        target = recordings / self.folder.name
        recorded = [folder for folder, truth in self.incidents().items() if truth.harm == "visitor"]
        if len(recorded) < min(INCIDENTS, len(list(target.glob("*/recording.kubus")))):
            print(f"{target} is unchanged: it has more recordings than the {len(recorded)} of this run.")
            return
        shutil.rmtree(target, ignore_errors=True)
        for folder in recorded:
            shutil.copytree(folder, target / folder.name, ignore=shutil.ignore_patterns("why.*"), copy_function=shutil.copyfile)

    def add_drop(self, drop: Drop) -> None:
        with (self.folder / "dropped.jsonl").open("a") as file:
            file.write(json.dumps(asdict(drop), ensure_ascii=False) + "\n")
