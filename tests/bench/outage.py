#!/usr/bin/env python3
"""Starts a request every 50 ms, each on a new connection, until DIR/stop exists. Then prints as JSON what the requests noticed of
a fault, whose time is the modification time of DIR/fault. usage: outage.py ADDRESS PATH DIR"""
import contextlib
import http.client
import json
import pathlib
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

INTERVAL_S = 0.05
CONNECT_S = 0.9  # less than TCP waits to repeat a SYN, which would hide a failure
ANSWER_S = 5


class Request(NamedTuple):
    began: float
    ended: float
    answered: bool


def request(address: str, path: str) -> Request:
    began, answered = time.time(), False
    with contextlib.closing(http.client.HTTPConnection(address, timeout=CONNECT_S)) as connection:
        with contextlib.suppress(OSError, http.client.HTTPException):
            connection.connect()
            connection.sock.settimeout(ANSWER_S)
            connection.request("GET", path)
            answered = connection.getresponse().status == 200
    return Request(began, time.time(), answered)


def main(address: str, path: str, directory: pathlib.Path) -> None:
    started = []
    with ThreadPoolExecutor(round((CONNECT_S + ANSWER_S) / INTERVAL_S)) as pool:
        while directory.exists() and not (directory / "stop").exists():
            started.append(pool.submit(request, address, path))
            time.sleep(INTERVAL_S)
    requests = [future.result() for future in started]
    fault = (directory / "fault").stat().st_mtime
    failed = [r.began for r in requests if not r.answered]
    resumed = min(r.ended for r in requests if r.answered and r.began > fault)
    print(json.dumps({
        "lb.failover_s": round(resumed - fault, 2),
        "lb.requests": len(requests),
        "lb.failed_requests": len(failed),
        "lb.failed_requests.after_failover": sum(began > resumed for began in failed),
        "lb.last_failure_s": round(max(failed, default=fault) - fault, 1),
    }))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3]))
