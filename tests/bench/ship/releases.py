#!/usr/bin/env python3
"""Releases the notes example in the current folder under load, and prints the figures as JSON. Then it shows a bad release and an undo.

usage: releases.py URL CA-FILE RELEASES
"""
import json
import os
import re
import ssl
import statistics
import subprocess
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException
from pathlib import Path

REQUESTS_PER_SECOND = 50
APP = Path("app.py")


class Load:
    """Sends requests on a fixed schedule, however slow the answers are. Each has a new connection, checks the certificate, and isn't repeated."""

    def __init__(self, url: str, ca_file: str) -> None:
        self.url = url
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=ca_file))
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)
        self.requests = 0
        self.failures: list[str] = []
        self.first_seen: dict[str, float] = {}  # by the page's title
        self.answered = threading.Condition()
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self) -> "Load":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopped.set()
        self.thread.join()

    def run(self) -> None:
        began = time.monotonic()
        with ThreadPoolExecutor(max_workers=256) as pool:
            while not self.stopped.wait(began + self.requests / REQUESTS_PER_SECOND - time.monotonic()):
                pool.submit(self.request)
                self.requests += 1

    def request(self) -> None:
        try:
            with self.opener.open(self.url, timeout=5) as answer:
                [title] = re.findall("<title>(.*)</title>", answer.read().decode())
        except (OSError, HTTPException, ValueError) as error:
            self.failures.append(f"{time.strftime('%T')} {error}")
            return
        with self.answered:
            self.first_seen.setdefault(title, time.time())
            self.answered.notify_all()

    def wait_for(self, title: str) -> float:
        """Returns the time of the first answer with this title."""
        with self.answered:
            if not self.answered.wait_for(lambda: title in self.first_seen, timeout=60):
                sys.exit(f'no answer has the title "{title}"; the last failures: {self.failures[-3:]}')
            return self.first_seen[title]


def kubus(*words: str, exit_code: int = 0) -> None:
    print("$ kubus", *words, file=sys.stderr)
    ended = subprocess.run(["kubus", *words], stdout=sys.stderr, check=False).returncode
    if ended != exit_code:
        sys.exit(f"the exit code is {ended} instead of {exit_code}")


def release(title: str, *options: str) -> float:
    """Returns the time at which the build ended."""
    build_end = Path(os.environ["BUILD_END"])
    build_end.unlink(missing_ok=True)
    APP.write_text(re.sub('TITLE = ".*"', f'TITLE = "{title}"', APP.read_text()))
    kubus("compose", "up", "--builder", "buildah", *options)
    return float(build_end.read_text())


def wait_for_old_pods() -> None:
    """Requests are most likely to fail when an old Pod stops, which can be after the command's end."""
    deadline = time.monotonic() + 60
    while b"Terminating" in subprocess.check_output(["kubus", "get", "pods"]):
        if time.monotonic() > deadline:
            sys.exit("an old Pod doesn't stop")
        time.sleep(0.5)


def measure(url: str, ca_file: str, releases: int) -> dict[str, float]:
    seconds = []
    with Load(url, ca_file) as load:
        for number in range(1, releases + 1):
            built = release(f"Notes {number}")
            seconds.append(load.wait_for(f"Notes {number}") - built)
        wait_for_old_pods()
    for failure in load.failures[:10]:
        print("failed:", failure, file=sys.stderr)
    return {"ship.release_s": round(statistics.median(seconds), 2), "ship.slowest_release_s": round(max(seconds), 2),
            "ship.requests": load.requests, "ship.failed_requests": len(load.failures)}


def check_ways_back(url: str, ca_file: str, title: str) -> None:
    """Checks that the code with this title answers again after an undo, and after a guard's revert."""
    with Load(url, ca_file) as load:
        release("Regretted", "--guard", "10s")
        load.wait_for("Regretted")
    wait_for_old_pods()
    kubus("undo", "last", "--yes")
    with Load(url, ca_file) as load:
        load.wait_for(title)
        kubus("rollout", "status", "web")
        APP.write_text(APP.read_text().replace("SELECT text", "SELECT txet"))
        kubus("compose", "up", "--builder", "buildah", "--guard", "2m", exit_code=3)
    with Load(url, ca_file) as load:
        load.wait_for(title)


def main() -> None:
    url, ca_file, releases = sys.argv[1:]
    print(json.dumps(measure(url, ca_file, int(releases))), flush=True)
    check_ways_back(url, ca_file, f"Notes {releases}")


if __name__ == "__main__":
    main()
