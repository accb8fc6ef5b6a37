#!/usr/bin/env python3
"""Waits until a cluster is at rest: only periodic writes remain, and nothing is terminating. Fails with what remains.

usage: rest.py KUBUS [SECONDS]      the path of the CLI, and the time limit (default 60); the cluster is that of $KUBUS_STATE
"""
import collections
import json
import re
import subprocess
import sys
import time
from typing import Any

QUIET_SECONDS = 2
Json = dict[str, Any]


def events(kubus: str, *filters: str) -> list[Json]:
    lines = subprocess.run([kubus, "events", "-A", *filters, "-o", "json"], check=True, text=True, capture_output=True).stdout
    return [json.loads(line) for line in lines.split("\n") if line]


def is_periodic(event: Json) -> bool:
    """Other periodic writes, such as those of CronJobs, leave quiet times between them."""
    return event["resource"] == "leases" or (event["resource"] == "events" and event["type"] == "deleted")


def name_of(event: Json) -> str:
    return "/".join(filter(None, (event["resource"], event["namespace"], event["name"])))


def writes(kubus: str) -> list[str]:
    """Observes the cluster for the quiet time, and describes the most frequent writes that aren't periodic."""
    status = subprocess.run([kubus, "status"], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    time.sleep(QUIET_SECONDS)
    revision = re.search(r"revisions \d+ to (\d+)", status)
    if not revision:
        return [status]
    counts = collections.Counter(
        f"{event['actor']} {event['type']} {name_of(event)} {' '.join(event['changed'][:4])}"
        for event in events(kubus, "--since", revision[1])
        if not is_periodic(event)
    )
    return [f"{count} times: {what}" for what, count in counts.most_common(10)]


def terminating(kubus: str) -> list[str]:
    marked = {event["uid"]: name_of(event) for event in events(kubus, "--path", "metadata.deletionTimestamp")}
    deleted = {event["uid"] for event in events(kubus, "--only", "deleted")} if marked else set()
    return [f"terminating: {name}" for uid, name in marked.items() if uid not in deleted]


def main(kubus: str, seconds: str = "60") -> None:
    deadline = time.monotonic() + float(seconds)
    while True:
        try:
            remaining = writes(kubus) or terminating(kubus)
        except subprocess.CalledProcessError as error:  # a test may end while a component restarts
            remaining = [error.stderr.strip()]
            time.sleep(0.2)
        if not remaining:
            return
        if time.monotonic() > deadline:
            sys.exit("\n  ".join([f"FAILED: the cluster isn't at rest after {seconds} s", *remaining]))


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
