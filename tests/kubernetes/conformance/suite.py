#!/usr/bin/env python3
"""Runs tests of Kubernetes' e2e.test against the cluster of $KUBECONFIG, and compares the results with expected_failures.txt."""
import argparse
import concurrent.futures
import hashlib
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import threading

EXPECTED = pathlib.Path(__file__).with_name("expected_failures.txt")
# These tests stop machines, log in to them, or mount and format on them.
UNSAFE = re.compile(r"\[Disruptive\]|\[Driver:|PersistentVolumes-local|CSI|HostPathType|Mount propagation|Flexvolumes|SSH|Reboot|NodeLog")
VERDICT = re.compile(r"[•S] (?:\[([A-Z]+)\] )?\[[\d.]+ seconds\]")
CLEANUP_SECONDS = 40


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("e2e_test", help="the path of e2e.test")
    parser.add_argument("--out", type=pathlib.Path, required=True, help="the folder for the log of each test")
    parser.add_argument("--focus", default=r"\[Conformance\]", help="run the tests whose names match this regular expression")
    parser.add_argument("--sample", type=int, help="run only this number of them, chosen by --seed")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--skip-expected", action="store_true", help="don't run the tests that are expected to fail")
    parser.add_argument("--with-guest", action="store_true", help="also expect the failures of guests")
    parser.add_argument("--jobs", type=int, default=6, help="tests at a time; those marked [Serial] run alone")
    parser.add_argument("--limit", type=int, default=700, help="seconds for each test")
    return parser.parse_args()


def select(options: argparse.Namespace) -> list[str]:
    """Returns the names in random order, which spreads the slow tests over the jobs."""
    listing = subprocess.run([options.e2e_test, "--list-tests"], check=True, text=True, capture_output=True).stdout
    names = sorted({name.strip() for name in re.findall(r"^ +\S+:\d+: (.*)", listing, re.M) if re.search(options.focus, name)})
    names = [name for name in names if "[Conformance]" in name or not UNSAFE.search(name)]
    random.Random(options.seed).shuffle(names)
    return names[: options.sample]


def pattern_of(name: str) -> str:
    return " +".join(map(re.escape, name.split()))


class Suite:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.results: dict[str, str] = {}

    def record(self, name: str, result: str, log: str) -> None:
        self.results[name] = result
        short = re.sub(r"\W+", "-", name)[1:100] + hashlib.sha1(name.encode()).hexdigest()[:6]
        (self.options.out / f"{result}-{short}.log").write_text(log)
        why = re.search(r"^\s*(?:\[(?:FAILED|PANICKED|SKIPPED)\]|panic:) (?!in \[)(.*\n.*)", log, re.M)
        print(f"{result}: {name}" + (f"\n    {' '.join(why[1].split())[:300]}" if why and result != "passed" else ""), flush=True)

    def start(self, names: list[str]) -> subprocess.Popen[str]:
        command = [self.options.e2e_test, "--provider=skeleton", f"--kubeconfig={os.environ['KUBECONFIG']}",
                   f"--kubectl-path={shutil.which('kubectl')}", "--disable-log-dump", "--ginkgo.v", "--ginkgo.no-color",
                   "--non-blocking-taints=node-role.kubernetes.io/control-plane,kubus.io/guest",
                   "--ginkgo.silence-skips", "--ginkgo.grace-period=10s", *(f"--ginkgo.focus={pattern_of(name)} *$" for name in names)]
        return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")

    def limit(self, process: subprocess.Popen[str]) -> list[threading.Timer]:
        """Ends the process unless the timers are cancelled. The first signal lets the test clean up."""
        timers = [threading.Timer(self.options.limit + delay, process.send_signal, [number])
                  for delay, number in ((0, signal.SIGINT), (CLEANUP_SECONDS, signal.SIGKILL))]
        for timer in timers:
            timer.start()
        return timers

    def run(self, names: list[str]) -> None:
        """Runs the tests in one process, whose start takes seconds. If it ends early, another runs the rest."""
        left, current, result, log = list(names), "", "", ""
        with self.start(names) as process:
            timers = self.limit(process)
            for line in process.stdout or ():
                if not current and (current := next((name for name in left if re.match(pattern_of(name) + r"( +\[.*\])?\s*$", line)), "")):
                    left.remove(current)
                    result, log = "", ""
                log += line
                if verdict := VERDICT.match(line):
                    result = {None: "passed", "SKIPPED": "skipped"}.get(verdict[1], "failed")
                if current and result and line.startswith("-" * 30):
                    self.record(current, result, log)
                    current = ""
                    for timer in timers:
                        timer.cancel()
                    timers = self.limit(process)
        for timer in timers:
            timer.cancel()
        if current:
            self.record(current, result or "failed", log)
        if len(left) == len(names):
            for name in left:
                self.record(name, "failed", log)
        elif left:
            self.run(left)

    def run_all(self, names: list[str]) -> None:
        """Slow tests mostly wait, so they start first and have a process each."""
        serial = [name for name in names if "[Serial]" in name]
        slow = [name for name in names if "[Slow]" in name and name not in serial]
        others = [name for name in names if name not in serial + slow]
        size = min(10, len(others) // self.options.jobs + 1)
        with concurrent.futures.ThreadPoolExecutor(self.options.jobs) as pool:
            list(pool.map(self.run, [[name] for name in slow] + [others[i:i + size] for i in range(0, len(others), size)]))
        if serial:
            self.run(serial)


def main() -> None:
    options = parse_options()
    os.environ.setdefault("GOGC", "400")  # the collector takes a third of e2e.test's start
    options.out.mkdir(parents=True, exist_ok=True)
    for result in ("passed", "failed", "skipped"):
        for log in options.out.glob(f"{result}-*.log"):
            log.unlink()
    rules = [line.split(maxsplit=1) for line in EXPECTED.read_text().splitlines() if line and not line.startswith("#")]
    rules = [rule for rule in rules if options.with_guest or rule[0] != "guest"]
    names = select(options)
    expected = {name: kind for kind, pattern in rules for name in names if re.search(pattern, name)}
    suite = Suite(options)
    suite.run_all([name for name in names if not (options.skip_expected and name in expected)])
    passed = {name for name, result in suite.results.items() if result == "passed" and expected.get(name) != "untested"}
    skipped = {name for name, result in suite.results.items() if result == "skipped" and "[Conformance]" not in name}
    surprises = [f"FAILED: {name}" for name in names if name not in passed | skipped and name not in expected]
    surprises += [f"FAILED: passes, so remove it from {EXPECTED.name}: {name}" for name in passed if name in expected]
    print("", *sorted(surprises), sep="\n")
    print(f"{len(passed)} of {len(names)} pass; {len(expected)} expected failures, {len(skipped)} skipped; logs: {options.out}")
    sys.exit(bool(surprises) or not names)


if __name__ == "__main__":
    main()
