"""Gives the same random work to Kubus and to Kubernetes, and compares the results."""
import argparse
import collections
import contextlib
import json
import pathlib
import signal
import sys
import tempfile

from tests.kubernetes.twin import servers
from tests.kubernetes.twin.api import Broken
from tests.kubernetes.twin.cluster import Cluster
from tests.kubernetes.twin.scripts import script_of
from tests.kubernetes.twin.trials import Trial, Twin


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/kubernetes/twin/run", description=__doc__)
    parser.add_argument("scripts", nargs="*", type=pathlib.Path, metavar="SCRIPT", help="replay these scripts instead of seeds")
    parser.add_argument("--programs", metavar="DIR", help=f"folder with {', '.join(servers.PROGRAMS)} (default: PATH)")
    parser.add_argument("--seeds", type=int, default=500, metavar="N", help="number of seeds (default: 500)")
    parser.add_argument("--first", type=int, default=1, metavar="SEED", help="the first seed (default: 1)")
    parser.add_argument("--at-once", type=int, default=125, metavar="N", help="scripts that run at the same time (default: 125)")
    parser.add_argument("--shrink", type=int, default=3, metavar="N", help="shrink up to N failures, each with another difference (default: 3)")
    parser.add_argument("--out", type=pathlib.Path, default="build/twin", metavar="DIR", help="folder for failing scripts (default: build/twin)")
    options = parser.parse_args()
    if options.seeds < 1 or options.at_once < 1:
        parser.error("--seeds and --at-once must be at least 1")
    return options


def load(path: pathlib.Path) -> Trial:
    try:
        return Trial(path.stem, [json.loads(line) for line in path.read_text().splitlines() if line.strip() and not line.startswith("#")])
    except (OSError, ValueError) as error:
        sys.exit(f"{path}: {error}")


def report(trial: Trial, path: pathlib.Path) -> None:
    """Prints the first differences, and saves the script with all of them as comments, and the objects of both clusters."""
    path.parent.mkdir(parents=True, exist_ok=True)
    lines = [f"# {difference}" for difference in trial.differences] + [json.dumps(step) for step in trial.script[:trial.executed]]
    path.write_text("\n".join(lines) + "\n")
    for cluster, items in trial.objects.items():
        path.with_suffix(f".{cluster.lower()}.json").write_text(json.dumps(items, indent=1, sort_keys=True))
    print(f"{path}: after step {trial.executed}", *trial.differences[:4], sep="\n    ", flush=True)


def judge(twin: Twin, trials: list[Trial], options: argparse.Namespace) -> int:
    for trial in twin.run(trials):
        if trial.failed():
            report(trial, options.out / f"{trial.name}.jsonl")
    failed = sorted((trial for trial in trials if trial.failed()), key=lambda trial: -trial.executed)
    shortest = {trial.differences[0].path: trial for trial in failed}
    for trial in list(shortest.values())[:options.shrink]:
        report(twin.shrink(trial), options.out / f"{trial.name}-short.jsonl")
    for situation, count in collections.Counter(trial.situation for trial in trials if trial.situation).items():
        print(f"{count} ended in the listed situation {situation}")
    print(f"{sum(trial.executed for trial in trials)} steps, {sum(trial.comparisons for trial in trials)} states compared")
    print(f"{len(trials) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


def main() -> int:
    options = parse_options()
    programs = servers.find_programs(options.programs)
    if missing := [name for name in servers.PROGRAMS if name not in programs]:
        print(f"skipped: {', '.join(missing)} not found; install kubernetes-server and etcd from conda-forge, and name their folder with --programs")
        return 77
    seeds = range(options.first, options.first + options.seeds)
    trials = [load(path) for path in options.scripts] or [Trial(f"seed-{seed}", script_of(seed)) for seed in seeds]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the clusters are stopped
    try:
        with contextlib.ExitStack() as stack:
            folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="twin-")))
            kubernetes = Cluster("Kubernetes", servers.start_kubernetes(stack, folder, programs))
            kubus = Cluster("Kubus", servers.start_kubus(stack, folder))
            return judge(Twin(kubus, kubernetes, options.at_once), trials, options)
    except Broken as error:
        print(error, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main())
