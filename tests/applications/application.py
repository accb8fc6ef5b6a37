"""Describes an application. Each folder of `catalog` has one, as APPLICATION in definition.py."""

import importlib
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from .browser import Browser
from .images import Image

CATALOG = Path(__file__).with_name("catalog")


@dataclass(frozen=True)
class Application:
    # Also the name of its main workload. The other workloads are its dependencies.
    name: str
    language: str
    tool: Literal["compose", "helm", "kubectl"]
    # All versions of all its images, also those that only a mistake deploys.
    images: list[Image]
    # Stores the text, and returns the path at which a visitor reads it.
    write: Callable[[Browser, str], str]
    # Runs before the first visit, and after each one that has failed.
    sign_in: Callable[[Browser], None] | None = None
    # Runs once in a new installation, as its owner would in a browser.
    set_up: Callable[[Browser], None] | None = None
    # A rollout that takes longer counts as stalled.
    rollout_seconds: int = 60
    # Nobody may look at the answers for this application while they change `why`.
    set_aside: bool = False
    # Follows the name in the site's host, so that one cluster can have several installations.
    host_suffix: str = ""

    @property
    def deployment_files(self) -> Path:
        return CATALOG / self.name.replace("-", "_") / "deploy"

    @property
    def url(self) -> str:
        """A domain of a Compose file is always served over HTTPS."""
        return f"{'https' if self.tool == 'compose' else 'http'}://{self.name}{self.host_suffix}.test"


def catalog() -> dict[str, Application]:
    modules = [importlib.import_module(f"{__package__}.catalog.{file.parent.name}.definition") for file in sorted(CATALOG.glob("*/definition.py"))]
    return {module.APPLICATION.name: module.APPLICATION for module in modules}
