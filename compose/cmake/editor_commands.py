#!/usr/bin/env python3
"""Writes build/compile_commands.json, where clangd finds a command for each source.

usage: editor_commands.py BUILD_DIR      a configured one

CMake's own list names batches in place of sources, and has a precompiled header that only the same compiler can read.
"""
import json
import pathlib
import re
import shlex
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("schemas", "bus", "services", "agents", "cli", "compose", "tests")
FLAG = re.compile(r" (-std=c\+\+\w+|-(?:D|I|isystem )(?:\\.|\"(?:\\.|[^\"\\])*\"|\S)+)")
WARNINGS = ("-Wall", "-Wextra", "-Wno-missing-field-initializers")
COMMON_HEADERS = f"--include={ROOT}/compose/cmake/common_headers.h"  # a source compiles even if it doesn't include them itself


def flags_of_all_targets(build: pathlib.Path) -> list[str]:
    """Targets differ only in include paths and in macros that others don't use, so one list serves every source, also a new one."""
    commands = (entry["command"] for entry in json.loads((build / "compile_commands.json").read_text()))
    by_name = {flag.partition("=")[0]: flag for command in commands for flag in FLAG.findall(command)}
    return shlex.split(" ".join(by_name.values()))


def main(build: pathlib.Path) -> None:
    command = ["c++", *WARNINGS, *flags_of_all_targets(build), COMMON_HEADERS, "-c"]
    sources = sorted(str(path) for folder in FOLDERS for path in (ROOT / folder).rglob("*.cc"))
    entries = [{"directory": str(build), "file": source, "arguments": [*command, source]} for source in sources]
    (ROOT / "build/compile_commands.json").write_text(json.dumps(entries))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]).resolve())
