#!/usr/bin/env python3
"""Fails unless every series of samples levels off, and no process was restarted.

usage: levels.py FILE | --self-test      the file has lines of "SECONDS NAME MEASURE VALUE"

The first third of the time is the warm-up. The rest is split into three periods. The level of a period is the lower quartile of its
samples, which ignores work in progress and uncollected garbage. A series grows if its level rises by more than the allowance twice in a
row. One step is no leak, because heaps and files grow in steps, unless it adds half of the level and ten allowances.
"""
import collections
import pathlib
import random
import sys
from collections.abc import Callable, Iterable

# The rise from one period to the next that counts as noise: an amount, and a share of the level. Other measures are counts, and have none.
ALLOWANCES = {"memory": (128, 0.01), "disk": (64, 0.01)}
MIN_SAMPLES = 5  # in a period
LOG_LIMIT_KIB = 3 * 10 * 1024  # at which one log is rotated away; all logs of a machine together must stay below it
# Nine segments of 16 MiB, each of which ends after the entry that fills it. The size swings by a segment, which is eight allowances.
REPLICATED_LOG_KIB = 9 * 17 * 1024
# For kept logs and usage, with --keep-log-mib 1. That holds 15 Pods with up to 6 files each; running Pods and the latest minute add some.
KEPT_LIMITS = {"disk": 1024, "files": 150}


def verdict(name: str, measure: str, values: list[int], levels: list[float]) -> str:
    if measure == "pid":
        return "RESTARTED" if len(set(values)) > 1 else ""
    if measure == "disk" and name.endswith("/logs/"):
        return "GROWS" if max(values) > LOG_LIMIT_KIB else ""
    if name.endswith("/store/log/"):
        return "GROWS" if max(values) > REPLICATED_LOG_KIB else ""
    if name.endswith("/kubelet/kept/"):
        return "GROWS" if max(values) > KEPT_LIMITS[measure] else ""
    amount, share = ALLOWANCES.get(measure, (0, 0))
    first, second, third = levels
    allowance = amount + share * first
    steady = min(second - first, third - second) > allowance
    return "GROWS" if steady or third - first > first / 2 + 10 * max(allowance, 1) else ""


def judge(lines: Iterable[str], report: Callable[[str], object]) -> list[str]:
    """Reports the levels of each series, and returns the failures."""
    series = collections.defaultdict(list)
    for seconds, name, measure, value in map(str.split, lines):
        series[measure, name].append((int(seconds), int(value)))
    end = max((samples[-1][0] for samples in series.values()), default=0)
    failures = [] if series else ["no samples"]
    for (measure, name), samples in sorted(series.items()):
        periods = [[value for seconds, value in samples if start * end < 9 * seconds <= (start + 2) * end] for start in (3, 5, 7)]
        if min(map(len, periods)) < MIN_SAMPLES:
            failures.append(f"{measure} of {name}: TOO FEW SAMPLES")
            continue
        # A level is always a sample: between two samples, one step could count twice.
        levels: list[float] = [sorted(period)[len(period) // 4] for period in periods]
        line = f"{measure} of {name}: " + ", ".join(f"{level:.0f}" for level in levels)
        if measure != "pid":
            report(line)
        if found := verdict(name, measure, [value for _, value in samples], levels):
            failures.append(f"{line}: {found}")
    return failures


def self_test() -> None:
    noise = random.Random(1).randrange
    cases: list[tuple[str, Callable[[int], int], str]] = [
        ("a/store memory", lambda n: 10_000 + noise(500), ""),
        ("a/store memory", lambda n: 10_000 + 500 * min(n, 40), ""),  # warm-up
        ("a/store memory", lambda n: 10_000 + 2000 * (n > 80), ""),  # one step
        ("a/store memory", lambda n: 10_000 + 25 * n + noise(500), "GROWS"),  # 5 KiB for each change of a definition
        ("a/store memory", lambda n: 10_000 + 2000 * max(n - 90, 0), "GROWS"),  # a late start
        ("a/bus memory", lambda n: 10_000 + 8000 * (n % 5), ""),  # garbage collection
        ("a/bus memory", lambda n: 10_000 + 8000 * (n % 5) + 50 * n, "GROWS"),
        ("a/store descriptors", lambda n: 20 + 9 * (n % 3 == 0), ""),
        ("a/store descriptors", lambda n: 20 + n // 20, "GROWS"),
        ("a/store/ disk", lambda n: 160_000 + 2000 * (n % 8), ""),
        ("a/store/ disk", lambda n: 160_000 + 2000 * (n % 8) + 200 * n, "GROWS"),
        ("a/store/log/ disk", lambda n: 148_000 - 800 * (n % 20), ""),
        ("a/store/log/ disk", lambda n: 148_000 - 800 * (n % 20) + 100 * n, "GROWS"),
        ("a/logs/ disk", lambda n: 20 * n, ""),
        ("a/logs/ disk", lambda n: 300 * n, "GROWS"),
        ("a/kubelet/kept/ disk", lambda n: min(20 * n, 1000), ""),
        ("a/kubelet/kept/ disk", lambda n: 20 * n, "GROWS"),  # a Pod and a half in each round
        ("a/kubelet/kept/ files", lambda n: 50 + n // 10, ""),
        ("a/kubelet/kept/ files", lambda n: 50 + n, "GROWS"),
        ("a/store pid", lambda n: 7 + (n > 3), "RESTARTED"),
    ]
    for number, (name, value, expected) in enumerate(cases):
        failures = judge((f"{30 * n} {name} {value(n)}" for n in range(1, 121)), len)
        assert [failure.rpartition(": ")[2] for failure in failures] == [expected] * bool(expected), (number, failures)
    assert judge([], len) and judge(["30 a/store memory 1"], len)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if sys.argv[1] == "--self-test":
        self_test()
    elif found := judge(pathlib.Path(sys.argv[1]).read_text().splitlines(), print):
        sys.exit("\n  ".join(["FAILED: not everything levels off", *found]))
