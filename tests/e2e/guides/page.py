"""Reads the commands of a page of the manual, and runs them as its reader would. README.md has the conventions of a page."""
import re
import uuid
from dataclasses import dataclass
from pathlib import Path

from lab import Failure, Machine, wait_for

DOCS = Path(__file__).resolve().parents[3] / "docs"
KEEPS_RUNNING = "# keeps running"
# Each block continues with the variables and the folder of the page's last block on that machine, like a terminal that stays open.
TERMINAL = """cd; [ ! -e {file} ] || . {file}
set -aeuo pipefail
exec 2>&1
{commands}
set +a; {{ export -p; printf 'cd %q\\n' "$PWD"; }} >{file}"""


@dataclass
class Block:
    step: int
    places: list[str]
    commands: str
    output: str = ""


def read_blocks(name: str) -> list[Block]:
    blocks: list[Block] = []
    for step, section in enumerate((DOCS / f"{name}.md").read_text().split("\n## ")):
        for language, body in re.findall(r"^ *```(\w*)\n(.*?)^ *```", section, re.S | re.M):
            if language == "sh" and (place := re.match(r"# On (?:your |the )?(.*)\n", body)):
                blocks.append(Block(step, re.split(", | and ", place[1]), body[place.end():]))
            elif language == "text":
                blocks[-1].output += body
            elif language == "python" and (file := re.search(r"Save this program as `(.*?)`", section)):
                blocks.append(Block(step, blocks[-1].places, f"cat >{file[1]} <<'END'\n{body}END"))
            elif language != "yaml":
                raise Failure(f"{name}.md: no test would run this block; mark it as sh, and begin it with `# On MACHINE`:\n{body}")
    return blocks


def shows(output: str, sample: str) -> bool:
    """Whether the output has the sample's line, with any numbers, any spacing and any text for `…`."""
    pattern = re.sub(r"\d+", r"\\d+", re.escape(" ".join(sample.split()))).replace("…", ".*?")
    return bool(re.search(pattern, " ".join(output.split())))


class Page:
    """A `with` block on it fails unless all commands have run. `machines` has the machine for each name on the page."""

    def __init__(self, name: str, machines: dict[str, Machine]):
        self.name, self.machines, self.waiting = name, machines, read_blocks(name)
        self.printed = ""
        self.terminal = f"/run/terminal-{uuid.uuid4()}"
        self.running: Machine | None = None  # where a command of this step keeps running
        self.step = 0

    def __enter__(self) -> "Page":
        return self

    def __exit__(self, error: object, *_: object) -> None:
        if not error and self.waiting:
            raise Failure(f"{self.name}.md: the test doesn't run step {self.waiting[0].step}")

    def through(self, step: int) -> str:
        """Runs the blocks up to the end of that step, and returns their output."""
        start = len(self.printed)
        while self.waiting and self.waiting[0].step <= step:
            self.next_block()
        return self.printed[start:]

    def next_block(self) -> None:
        block = self.waiting.pop(0)
        if block.step != self.step:
            self.running, self.step = None, block.step
        commands = "\n".join(self.as_typed(line) for line in block.commands.splitlines())
        for place in block.places:
            output = self.machines[place].run("bash", "-c", TERMINAL.format(file=self.terminal, commands=commands)).out
            self.printed += output
            if KEEPS_RUNNING in block.commands:
                self.running = self.machines[place]
            for sample in block.output.splitlines():
                if not shows(output, sample):
                    self.await_line(sample, output)

    def await_line(self, sample: str, output: str = "") -> None:
        """Requires the line from the command of this step that keeps running."""
        fault = f"{self.name}.md, step {self.step}: the output lacks \"{sample.strip()}\""
        if not (machine := self.running):
            raise Failure(f"{fault}:\n{output}")
        wait_for(fault, lambda: shows(machine.run("cat", self.running_output()).out, sample), 30)

    def running_output(self) -> str:
        return f"/run/output-{self.name.replace('/', '-')}-{self.step}"

    def as_typed(self, line: str) -> str:
        line = line.replace("10.0.0.", "10.77.0.")
        if line.endswith(KEEPS_RUNNING):
            return f"{line.removesuffix(KEEPS_RUNNING)} </dev/null >{self.running_output()} 2>&1 &"
        if line.endswith("token delete ID"):
            return line.removesuffix("ID") + self.copied(r"--token (\w+)\.")
        if "…" in line:
            variable, equals, value = line.rpartition("=")
            return variable + equals + self.copied(re.escape(value).replace("…", r"\S+"))
        if failing := re.fullmatch(r"(.*?) +# exits with (\d+)", line):
            return f"code=0; {failing[1]} || code=$?; echo \"exit code $code\"; [ $code = {failing[2]} ]"
        return line

    def copied(self, pattern: str) -> str:
        """Returns the last such text that the page's commands have printed."""
        if found := re.findall(pattern, self.printed):
            return found[-1]
        raise Failure(f"{self.name}.md: no earlier command has printed {pattern}")
