"""The results of a run, and their section of the page "Programs that work"."""
import re
import sys
from dataclasses import dataclass, field

from tests.applications.commands import ROOT

from .cluster import Json

PAGE = ROOT / "docs/reference/works-with.md"
STAGES = ("after its installation", "after the power cut", "after the upgrade")
BEGIN, END = "<!-- Written by tests/programs/run --write-page. -->", "<!-- End of the results. -->"


@dataclass
class Result:
    title: str
    version: str
    job: str
    settings: str
    missing: str  # why it wasn't run
    errors: list[str] = field(default_factory=list)  # one for each of STAGES; "" if the check has passed
    figures: str = ""

    def works(self) -> bool:
        return self.errors == [""] * len(STAGES)

    def verdict(self) -> str:
        if self.missing:
            return f"not run: {self.missing}"
        failed = [stage for stage, error in zip(STAGES, self.errors) if error]
        return f"failed {' and '.join(failed)}" if failed else "works"


def write_page(record: Json, expected: int) -> None:
    results = [Result(**fields) for fields in record["programs"]]
    if len(results) != expected:
        sys.exit(f"the run had {len(results)} of {expected} programs; the page needs all")
    failed = [step for step, error in record["cluster"].items() if error]
    cluster = f"These checks of the cluster failed: {'; '.join(failed)}." if failed else "No Problem stayed open, and the cluster came to rest."
    lines = [BEGIN, "", f"On {record['date']}, {sum(result.works() for result in results)} of {len(results)} programs passed with a development build of "
             f"Kubus {record['kubus']}. {cluster}", "", "| Program | Its job | Result | Settings of the test |", "|---|---|---|---|"]
    lines += [f"| {one.title} {one.version} | {one.job} | {'. '.join(filter(None, (one.verdict().capitalize(), one.figures)))} | {one.settings or '–'} |" for one in results]
    PAGE.write_text(re.sub(f"{BEGIN}.*{END}", lambda _: "\n".join([*lines, "", END]), PAGE.read_text(), flags=re.S))
