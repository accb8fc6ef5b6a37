#!/usr/bin/env python3
"""Fails unless every series of samples levels off, and no process was restarted.

usage: levels.py [--calibrate] FILE | --self-test      the file has lines of "SECONDS NAME MEASURE VALUE"

The first third of the time is the warm-up. The rest is split into three periods. The level of a period is the lower quartile of its
samples, which ignores work in progress and uncollected garbage. A series grows if its level rises by more than the allowance twice in a
row. One step is no leak, because heaps and files grow in steps, unless it adds half of the level and ten allowances.

Noise can cause such a rise too, so the series must also have an upward trend by the Mann-Kendall test: either in its samples, or in the
minima of every five, which garbage collection doesn't blur. All tests of a run share one chance of a false alarm (Bonferroni).

--calibrate prints how well this works on the file: how many shuffled runs pass, and in which programs a planted leak stays unnoticed.
"""
import collections
import itertools
import math
import pathlib
import random
import statistics
import sys
from collections.abc import Callable, Iterable

Samples = list[tuple[int, int]]  # seconds and value
Run = dict[tuple[str, str], Samples]  # by measure and name

# The rise from one period to the next that is harmless: an amount plus a share of the level, up to a maximum. Counts have none.
ALLOWANCES = {"memory": (128, 0.01, 512), "disk": (64, 0.01, math.inf)}
FALSE_ALARMS = 0.02  # the share of runs without a trend that may fail
PLANTED_KIB_PER_HOUR = 5_000_000 / 1024
MIN_SAMPLES = 5  # in a period
LOG_LIMIT_KIB = 3 * 10 * 1024  # at which one log is rotated away; all logs of a machine together must stay below it
# Nine segments of 16 MiB, each of which ends after the entry that fills it. The size swings by a segment, which is eight allowances.
REPLICATED_LOG_KIB = 9 * 17 * 1024
# For kept logs and usage, with --keep-log-mib 1. That holds 15 Pods with up to 6 files each; running Pods and the latest minute add some.
KEPT_LIMITS = {"disk": 1024, "files": 150}
# The figures of calls get a quarter of that, which is 64 files and folders. They are trimmed once a minute, in which up to 16 more appear.
CALL_LIMITS = {"disk": 4 * (64 + 16), "files": 64 + 16}


def chance_of_rise(values: list[int]) -> float:
    """Returns the one-sided p-value of the Mann-Kendall test: how often a random order has so many pairs whose later value is higher."""
    def spread(count: int) -> int:
        return count * (count - 1) * (2 * count + 5)

    score = sum((later > earlier) - (later < earlier) for earlier, later in itertools.combinations(values, 2))
    variance = (spread(len(values)) - sum(map(spread, collections.Counter(values).values()))) / 18
    return statistics.NormalDist().cdf(-(score - 1) / math.sqrt(variance)) if variance else 1


def has_trend(values: list[int], false_alarms: float) -> bool:
    minima = [min(values[start:start + 5]) for start in range(0, len(values) - 4, 5)]
    return min(chance_of_rise(values), chance_of_rise(minima)) < false_alarms / 2


def rises(measure: str, levels: list[int]) -> bool:
    amount, share, maximum = ALLOWANCES.get(measure, (0, 0, 0))
    first, second, third = levels
    allowance = min(amount + share * first, maximum)
    return min(second - first, third - second) > allowance or third - first > first / 2 + 10 * max(allowance, 1)


def verdict(name: str, measure: str, values: list[int], grows: bool) -> str:
    if measure == "pid":
        return "RESTARTED" if len(set(values)) > 1 else ""
    if measure == "disk" and name.endswith("/logs/"):
        return "GROWS" if max(values) > LOG_LIMIT_KIB else ""
    if name.endswith("/store/log/"):
        return "GROWS" if max(values) > REPLICATED_LOG_KIB else ""
    if name.endswith("/kubelet/kept/"):
        return "GROWS" if max(values) > KEPT_LIMITS[measure] else ""
    if name.endswith("/kubelet/requests/"):
        return "GROWS" if max(values) > CALL_LIMITS[measure] else ""
    return "GROWS" if grows else ""


def parse(lines: Iterable[str]) -> Run:
    series: Run = collections.defaultdict(list)
    for seconds, name, measure, value in map(str.split, lines):
        series[measure, name].append((int(seconds), int(value)))
    return series


def judge(series: Run, report: Callable[[str], object]) -> list[str]:
    """Reports the levels of each series, and returns the failures."""
    end = max((samples[-1][0] for samples in series.values()), default=0)
    failures = [] if series else ["no samples"]
    for (measure, name), samples in sorted(series.items()):
        periods = [[value for seconds, value in samples if start * end < 9 * seconds <= (start + 2) * end] for start in (3, 5, 7)]
        if min(map(len, periods)) < MIN_SAMPLES:
            failures.append(f"{measure} of {name}: TOO FEW SAMPLES")
            continue
        # A level is always a sample: between two samples, one step could count twice.
        levels = [sorted(period)[len(period) // 4] for period in periods]
        line = f"{measure} of {name}: " + ", ".join(f"{level:.0f}" for level in levels)
        if measure != "pid":
            report(line)
        grows = rises(measure, levels) and has_trend([value for period in periods for value in period], FALSE_ALARMS / len(series))
        if found := verdict(name, measure, [value for _, value in samples], grows):
            failures.append(f"{line}: {found}")
    return failures


def calibrate(series: Run, shuffles: int) -> tuple[int, list[str]]:
    """Returns how many shuffled runs pass, and the programs whose planted leak isn't found. Shuffling removes every trend."""
    sample = random.Random(1).sample

    def shuffled(samples: Samples) -> Samples:
        warm = [one for one in samples if 3 * one[0] > samples[-1][0]]
        return [(seconds, value) for (seconds, _), (_, value) in zip(warm, sample(warm, len(warm)))]

    passed = sum(not judge({key: shuffled(samples) for key, samples in series.items()}, len) for _ in range(shuffles))
    memory = {key: [(seconds, value + round(PLANTED_KIB_PER_HOUR * seconds / 3600)) for seconds, value in samples]
              for key, samples in series.items() if key[0] == "memory"}
    found = {failure.partition(":")[0] for failure in judge(series | memory, len)}
    return passed, [name for _, name in memory if f"memory of {name}" not in found]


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
        ("a/kubelet/requests/ files", lambda n: min(n, 64) + n % 9, ""),
        ("a/kubelet/requests/ files", lambda n: n, "GROWS"),  # never trimmed
        ("a/store pid", lambda n: 7 + (n > 3), "RESTARTED"),
    ]
    for number, (name, value, expected) in enumerate(cases):
        failures = judge(parse(f"{30 * n} {name} {value(n)}" for n in range(1, 121)), len)
        assert [failure.rpartition(": ")[2] for failure in failures] == [expected] * bool(expected), (number, failures)
    assert judge({}, len) and judge(parse(["30 a/store memory 1"]), len)
    # Programs in C++ are steady. Those in Go swing by more than the leak adds in an hour.
    swings = {f"{host}/steady{number}": (10_000 * number, 600) for host in "abc" for number in range(1, 16)}
    swings |= {f"{host}/collected{number}": (19_000, 27_000) for host in "abc" for number in range(2)}
    run = parse(f"{30 * n} {name} memory {level + noise(swing)}" for n in range(1, 121) for name, (level, swing) in swings.items())
    passed, unnoticed = calibrate(run, 100)
    assert passed >= 95 and not any("steady" in name for name in unnoticed), (passed, unnoticed)


def main() -> None:
    match sys.argv[1:]:
        case ["--self-test"]:
            self_test()
        case ["--calibrate", file]:
            passed, unnoticed = calibrate(parse(pathlib.Path(file).read_text().splitlines()), 300)
            print(f"{passed} of 300 shuffled runs pass. A leak of 5 MB an hour stays unnoticed in: {', '.join(unnoticed) or 'no program'}")
        case [file]:
            if found := judge(parse(pathlib.Path(file).read_text().splitlines()), print):
                sys.exit("\n  ".join(["FAILED: not everything levels off", *found]))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
