"""Runs programs, and waits for conditions."""

import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get("KUBUS_BIN", ROOT / "build/release/bin"))
BUILD = ROOT / "build/applications"
RECORDINGS = ROOT / "tests/applications/recordings"


class Failure(Exception):
    """A command has failed, or a condition wasn't met in time."""


def attempt(*command: str | Path, **options: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", **options)


def run(*command: str | Path, **options: Any) -> str:
    """Returns the standard output. Raises Failure if the command fails."""
    result = attempt(*command, **options)
    if result.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))} ended with {result.returncode}: {result.stdout[-1000:]}{result.stderr[:3000]}")
    return result.stdout


def within(seconds: float, condition: Callable[[], object]) -> bool:
    """Returns whether the condition is met within that time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(1)
    return True


def say(text: str) -> None:
    print(f"{time.strftime('%T')} {text}\n", end="", flush=True)
