"""Does what an answer of `kubus why` offers as the way back, as a user would."""

import re
from typing import Any

from .commands import BIN
from .installation import Installation

# The commands that a way back can have. Any other advice needs a person's judgement.
COMMAND = re.compile(r"helm rollback \S+ \d+|kubus undo \d+(?=[,.])|kubus (?:rollout restart|delete) [a-z]+/[a-z0-9.-]*[a-z0-9]")


def commands_in(answer: dict[str, Any]) -> list[list[str]]:
    way = answer.get("bestGuess", answer)["wayBack"]
    text = f"kubus undo {way['undo']}, {way.get('then', '')}" if "undo" in way else way.get("advice", "")
    commands = [command.split() for command in COMMAND.findall(text)]
    return [[*command, "--yes"] if command[1] == "undo" else command for command in commands]


def take(installation: Installation, commands: list[list[str]]) -> None:
    for program, *arguments in commands:
        installation.change("the way back", BIN / program if program == "kubus" else program, *arguments)
