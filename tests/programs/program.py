"""What the test needs of each program, and where the programs come from."""
import os
import re
import shutil
from abc import ABC, abstractmethod
from pathlib import Path

from tests.applications.commands import ROOT, run

from .cluster import Cluster
from .machines import Machines


class Unavailable(Exception):
    """The tester's folder lacks the program."""


class Program(ABC):
    title: str
    job: str  # for the page of results
    settings = ""  # what differs from the makers' own installation, for the same page
    version = ""  # set by `prepare`

    @abstractmethod
    def prepare(self) -> None:
        """Builds the images. The first call has this machine's network; the second has none, and must find all in the caches."""

    @abstractmethod
    def install(self, c: Cluster) -> None:
        """Installs the program from its own chart or manifests, and waits until it is ready."""

    @abstractmethod
    def check(self, c: Cluster, turn: int) -> None:
        """Raises Failure unless the program does its job now. `turn` counts from 1, so that no earlier result can pass for a new one."""

    def endure(self, m: Machines) -> str:
        """Causes faults of its own, before later programs are installed. Returns a sentence with the figures."""
        return ""


def provide(name: str) -> Path:
    """Returns the folder of a row of modules.txt, with bin/, source/ and the file version."""
    return Path(run(ROOT / "tests/programs/provide", name).strip())


def tool(name: str) -> Path:
    """Returns the folder in which tests/tools has linked that tool's programs."""
    return Path(run(ROOT / "tests/tools", name).strip())


def from_tester(name: str) -> Path:
    """Returns a folder that the tester has provided. It has the file version."""
    folder = Path(os.environ.get("PROGRAMS", "PROGRAMS"), name)
    if not (folder / "version").exists():
        raise Unavailable(f"no registry has it, and $PROGRAMS/{name} is missing")
    return folder.resolve()


def version_of(folder: Path) -> str:
    return (folder / "version").read_text().strip()


def without_subcharts(chart: Path, c: Cluster) -> Path:
    """Returns a copy of a chart that doesn't name its optional dependencies, which Helm would have to download."""
    copy = Path(shutil.copytree(chart, c.work / "charts" / chart.name, ignore=shutil.ignore_patterns("Chart.lock"), dirs_exist_ok=True))
    (copy / "Chart.yaml").write_text(re.sub(r"^dependencies:\n( .*\n)*", "", (chart / "Chart.yaml").read_text(), flags=re.M))
    return copy
