"""Gives the same definitions and custom objects to Kubus and to Kubernetes, and compares the responses."""
import argparse
import collections
import concurrent.futures
import contextlib
import gzip
import json
import pathlib
import signal
import sys
import tempfile
from collections.abc import Callable
from functools import partial

from tests.kubernetes.twin import servers
from tests.kubernetes.twin.api import Api, Broken, Json
from tests.kubernetes.twin.custom import trials
from tests.kubernetes.twin.custom.pair import Differs, Listed, Pair

Trial = Callable[[Pair], None]

MIN_EARLY_LIMIT = 10  # so that a few seeds can be replayed


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/kubernetes/twin/custom/run", description=__doc__)
    parser.add_argument("folder", nargs="?", type=pathlib.Path, help="install the definitions in its *.json and *.json.gz files instead of generated ones")
    parser.add_argument("--programs", metavar="DIR", help="folder with etcd and kube-apiserver (default: PATH)")
    parser.add_argument("--kubus-only", action="store_true", help="check only that Kubus accepts the folder's definitions and objects for them")
    parser.add_argument("--seeds", type=int, default=300, metavar="N", help="number of seeds (default: 300)")
    parser.add_argument("--first", type=int, default=1, metavar="SEED", help="the first seed (default: 1)")
    parser.add_argument("--out", type=pathlib.Path, default="build/twin", metavar="DIR", help="folder for the requests of failures (default: build/twin)")
    options = parser.parse_args()
    if options.kubus_only and not options.folder:
        parser.error("--kubus-only needs a folder")
    return options


def definitions_in(folder: pathlib.Path) -> list[Json]:
    out = []
    for path in sorted([*folder.glob("*.json"), *folder.glob("*.json.gz")]):
        found = json.loads(gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes())
        out += found.get("items", [found])
    return out or sys.exit(f"{folder} has no definitions in *.json or *.json.gz files")


def trials_of(options: argparse.Namespace) -> dict[str, Trial]:
    if options.folder:
        return {d["metadata"]["name"]: partial(trials.install, definition=d) for d in definitions_in(options.folder)}
    generated = lambda seed, pair: trials.Generated(pair, seed).run()
    return {f"custom-{seed}": partial(generated, seed) for seed in range(options.first, options.first + options.seeds)}


def judge(apis: list[Api], all_trials: dict[str, Trial], out: pathlib.Path) -> int:
    def run(name: str) -> collections.Counter[str]:
        pair = Pair(apis)
        try:
            all_trials[name](pair)
            pair.counts["passed"] += 1
        except Listed as situation:
            pair.counts.update(["ended early", f"ended where {situation}"])
        except Differs as difference:
            out.mkdir(parents=True, exist_ok=True)
            (out / f"{name}.json").write_text(json.dumps(pair.log, indent=1))
            print(f"{out / name}.json: {difference}", flush=True)
        return pair.counts

    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        counts: collections.Counter[str] = sum(pool.map(run, all_trials), collections.Counter())
    passed, ended = counts.pop("passed", 0), counts.pop("ended early", 0)
    failed = len(all_trials) - passed - ended
    print(*(f"{count} {what}" for what, count in sorted(counts.items())), sep="\n")
    print(f"{passed} passed, {ended} ended early, {failed} failed")
    # About one in five ends early. Many more would leave most requests uncompared.
    too_many = ended > max(MIN_EARLY_LIMIT, len(all_trials) // 3)
    if too_many:
        print("more than a third ended early")
    return 1 if failed or too_many else 0


def main() -> int:
    options = parse_options()
    all_trials = trials_of(options)
    programs = servers.find_programs(options.programs)
    if not options.kubus_only and not {"etcd", "kube-apiserver"} <= programs.keys():
        print("skipped: install kubernetes-server and etcd from conda-forge, and name their folder with --programs")
        return 77
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the clusters are stopped
    try:
        with contextlib.ExitStack() as stack:
            folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="twin-")))
            apis = [servers.start_kubus(stack, folder)]
            if not options.kubus_only:
                apis.append(servers.start_kubernetes(stack, folder, programs, controllers=False))
            return judge(apis, all_trials, options.out)
    except Broken as error:
        print(error, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main())
