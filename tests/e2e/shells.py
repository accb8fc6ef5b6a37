#!/usr/bin/env python3
"""Runs commands on a terminal.

usage: shells.py complete bash|zsh LINE…    presses Tab after each line, and prints the words that the shell then passes to kubus
       shells.py show COLUMNS COMMAND…      prints what the command writes to a terminal of that width
"""
import os
import pty
import re
import select
import sys
import termios

WAIT_SECONDS = 60
SHELLS = {"bash": ["bash", "--norc", "-i"], "zsh": ["zsh", "-f", "-i"]}


def start(argv: list[str], columns: int) -> int:
    pid, terminal = pty.fork()
    if pid == 0:
        termios.tcsetwinsize(1, (50, columns))
        os.execvpe(argv[0], argv, {**os.environ, "TERM": "xterm", "HISTFILE": "/dev/null"})
    return terminal


def read(terminal: int, until: str | None = None) -> str:
    """Reads up to a match of the pattern, or to the end."""
    out = b""
    while until is None or not re.search(until.encode(), out):
        if not select.select([terminal], [], [], WAIT_SECONDS)[0]:
            sys.exit(f"FAILED: no more output after {out!r}")
        try:
            out += os.read(terminal, 65536)
        except OSError:  # the command has ended
            break
    return out.decode().replace("\r", "")


def complete(shell: str, lines: list[str]) -> None:
    terminal = start(SHELLS[shell], 500)
    setup = "autoload -Uz compinit; compinit -u -D; " if shell == "zsh" else ""
    os.write(terminal, f"{setup}source <(kubus completion {shell}); PS1='ready''>'\n".encode())
    read(terminal, "ready>")
    for line in lines:
        # Ctrl-A puts another command before the completed line.
        os.write(terminal, f"kubus {line}\t\x01printf '<%s>' 'wo''rds' \n".encode())
        out = read(terminal, "(?s)<words>.*ready>")
        print("|".join(re.findall("<([^>]*)>", out[out.index("<words>"):].split("\n")[0])[2:]))
    os.write(terminal, b"exit\n")
    read(terminal)


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    if sys.argv[1] == "complete":
        complete(sys.argv[2], sys.argv[3:])
    else:
        print(read(start(sys.argv[3:], int(sys.argv[2]))), end="")
