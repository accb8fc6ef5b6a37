"""The clients of `failovers`, and the figures that follow from their log. As a program, it runs the clients of one machine.

usage: clients.py FOLDER NAME ADDRESS ACCOUNTS KIND…
"""
import contextlib
import itertools
import json
import random
import sys
import threading
import time
from pathlib import Path
from typing import NamedTuple

from database import NODE_PORT, Connection
from lab import Failure

LOG, POD_ADDRESS = "acknowledged", "pod-address"  # files in FOLDER


class Kind(NamedTuple):
    is_direct: bool  # it connects to the address in POD_ADDRESS, and not to the Service
    interval: float
    timeout: float


# One visitor and the other kinds on three machines make 20 commits a second.
KINDS = {"visitor": Kind(False, 0.5, 2), "service": Kind(False, 0.25, 2), "direct": Kind(True, 1, 2), "patient": Kind(True, 1, 60)}


class Ack(NamedTuple):
    time: float
    row: int
    machine: str  # of the client
    kind: str
    server: str  # the Pod's address


class Log:
    def __init__(self, folder: Path):
        (folder / LOG).touch()
        self.file, self.rest = (folder / LOG).open(), ""
        self.acks: list[Ack] = []

    def since(self, began: float) -> list[Ack]:
        *lines, self.rest = (self.rest + self.file.read()).split("\n")
        self.acks += [Ack(*json.loads(line)) for line in lines]
        return sorted(ack for ack in self.acks if ack.time >= began)


def longest_pause(acks: list[Ack], began: float, ended: float) -> tuple[float, float]:
    """Returns the start and the end of the longest time without any of these acknowledgements."""
    times = [began, *(ack.time for ack in acks if began < ack.time < ended), ended]
    return max(itertools.pairwise(times), key=lambda pair: pair[1] - pair[0])


def overlap(acks: list[Ack], old: str) -> float:
    """Returns the time from another server's first acknowledgement to the old server's last one. It is negative if they have taken turns."""
    return max(ack.time for ack in acks if ack.server == old) - min(ack.time for ack in acks if ack.server != old)


def lost_seconds(acks: list[Ack], old: str, lost: set[int]) -> float:
    """Returns the time from the oldest lost commit to the old server's last acknowledgement."""
    last = max(ack.time for ack in acks if ack.server == old)
    return last - min((ack.time for ack in acks if ack.row in lost), default=last)


def write(folder: Path, machine: str, address: str, accounts: int, name: str) -> None:
    """Keeps its connection until an error or a timeout."""
    kind = KINDS[name]
    with (folder / LOG).open("a", buffering=1) as log:
        while True:
            with contextlib.suppress(Failure, OSError):
                target = ((folder / POD_ADDRESS).read_text(), 5432) if kind.is_direct else (address, NODE_PORT)
                with Connection(*target, kind.timeout) as connection:
                    while True:
                        row, began = random.getrandbits(62), time.monotonic()
                        server = connection.query(f"update pgbench_accounts set abalance = abalance + 1 where aid = {random.randint(1, accounts)};"
                                                  f"insert into orders values ({row}) returning host(inet_server_addr())")
                        log.write(json.dumps(Ack(time.time(), row, machine, name, server[0])) + "\n")
                        time.sleep(max(0, began + kind.interval - time.monotonic()))
            time.sleep(0.2)


if __name__ == "__main__":
    for one in sys.argv[5:]:
        threading.Thread(target=write, args=[Path(sys.argv[1]), sys.argv[2], sys.argv[3], int(sys.argv[4]), one]).start()
