"""Installs the programs in one cluster. Checks each one's job at once, after a power cut, and after an upgrade. See README.md."""
import argparse
import json
import shutil
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from functools import partial
from pathlib import Path

import lab

from tests.applications.commands import ROOT, say
from tests.programs.catalog import cloudnative_pg, gitops, headlamp, k9s, keda, names, opentofu, prometheus, secrets, velero
from tests.programs.cluster import Cluster
from tests.programs.images import image
from tests.programs.machines import Machines
from tests.programs.page import STAGES, Result, write_page
from tests.programs.program import Program, Unavailable

# The database is first, so that its power cuts hit no other program. Monitoring judges a cluster in which no other check runs.
CATALOG: dict[str, type[Program]] = {
    "cloudnative-pg": cloudnative_pg.CloudNativePG, "flux": gitops.Flux, "argo-cd": gitops.ArgoCD, "cert-manager": names.CertManager,
    "external-dns": names.ExternalDns, "external-secrets": secrets.ExternalSecrets, "sealed-secrets": secrets.SealedSecrets, "keda": keda.Keda,
    "velero": velero.Velero, "k9s": k9s.K9s, "headlamp": headlamp.Headlamp, "opentofu": opentofu.OpenTofu, "kube-prometheus-stack": prometheus.KubePrometheusStack,
}
AT_ONCE = 3  # most checks wait for a program's timer


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/programs/run", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="PROGRAM", help=f"by default all: {', '.join(CATALOG)}")
    parser.add_argument("--logs", type=Path, default=ROOT / "build/programs/logs", help="the folder for logs and results")
    parser.add_argument("--write-page", action="store_true", help="run nothing, but put the results in that folder into the manual")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in CATALOG]:
        parser.error(f"unknown programs: {', '.join(unknown)}; --help lists them")
    return options


def attempt(title: str, step: Callable[[], object]) -> str:
    """Returns the error of a step, or "". One program's failure must not hide the results of the others."""
    began = time.monotonic()
    try:
        step()
    except Exception as error:
        say(f"{title} FAILED: {error if isinstance(error, lab.Failure) else traceback.format_exc()}")
        return str(error) or type(error).__name__
    say(f"{title}: passed after {time.monotonic() - began:.0f} s")
    return ""


def prepare(chosen: list[str]) -> tuple[dict[str, Program], dict[str, Result]]:
    """Returns the programs that can be had, and the empty results of all."""
    image("library/busybox", {})
    programs, results = {}, {}
    for name in chosen:
        program, missing = CATALOG[name](), ""
        try:
            program.prepare()
            programs[name] = program
        except Unavailable as reason:
            missing = str(reason)
        results[name] = Result(program.title, program.version, program.job, program.settings, missing)
    return programs, results


class Trial:
    def __init__(self, m: Machines, chosen: list[str]):
        self.m = m
        self.programs, self.results = prepare(chosen)
        self.errors: dict[str, str] = {}  # of the cluster, by step

    def first_check(self, name: str) -> None:
        program = self.programs[name]
        program.install(self.m.c)
        program.check(self.m.c, 1)
        self.results[name].figures = program.endure(self.m)

    def check(self, turn: int, name: str) -> None:
        step = partial(self.first_check, name) if turn == 1 else partial(self.programs[name].check, self.m.c, turn)
        self.results[name].errors.append(attempt(f"{name}, {STAGES[turn - 1]}", step))

    def check_all(self, turn: int) -> None:
        first, *others = self.programs
        self.check(turn, first)
        with ThreadPoolExecutor(AT_ONCE) as pool:
            list(pool.map(partial(self.check, turn), others[:-1]))
        if others:
            self.check(turn, others[-1])

    def step(self, title: str, step: Callable[[], object]) -> None:
        self.errors[title] = attempt(title, step)

    def run(self) -> None:
        m = self.m
        m.create()
        self.check_all(1)
        self.step("no Problem after the installations", m.settle)
        self.step("power cut", lambda: m.cut_power(m.busiest()))
        self.step("no Problem after the power cut", m.settle)
        self.check_all(2)
        self.step("upgrade", m.upgrade)
        self.check_all(3)
        self.step("rest", m.check_rest)


def inside(work: Path, chosen: list[str], logs: Path) -> int:
    m = Machines(Cluster(work, logs))
    trial = Trial(m, chosen)
    try:
        trial.run()
    finally:
        m.save_state(logs)
    results = list(trial.results.values())
    record = {"date": time.strftime("%F"), "kubus": m.version, "cluster": trial.errors, "programs": [asdict(result) for result in results]}
    (logs / "results.json").write_text(json.dumps(record, indent=1))
    for result in results:
        print(f"{result.title} {result.version}: {result.verdict()}")
    print(f"{sum(result.works() for result in results)} of {len(results)} programs work; logs: {logs}")
    return int(any(trial.errors.values()) or any(any(result.errors) for result in results))


def main() -> int:
    options = parse()
    chosen = [name for name in CATALOG if name in options.names or not options.names]
    if options.write_page:
        write_page(json.loads((options.logs / "results.json").read_text()), len(CATALOG))
        return 0
    if options.inside:
        return inside(options.inside, chosen, options.logs)
    if not lab.is_possible() or not prepare(chosen)[0]:
        print("skipped: it needs root, loop devices, and the programs; see tests/programs/README.md")
        return 77
    options.logs.mkdir(parents=True, exist_ok=True)
    for old in [*options.logs.glob("*.log"), *options.logs.glob("results.json")]:
        old.unlink()
    for old in options.logs.glob("m[0-9]-*"):
        shutil.rmtree(old)
    return lab.run_again_inside()


if __name__ == "__main__":
    sys.exit(main())
