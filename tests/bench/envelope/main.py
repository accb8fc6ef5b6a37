"""Runs the mix of Kubernetes' load test on simulated nodes, in a network namespace of its own: 30 Pods for each node, in Deployments of
5, 30 and 250, half of them with a Service. tests/bench/envelope/README.md defines the phases and the figures.

Prints its progress to standard error, and the figures as JSON. The exit code is 1 if a phase failed or reached the time limit.
"""
import argparse
import contextlib
import functools
import gc
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile

from tests.bench import planes
from tests.bench.envelope import mix, stand_in
from tests.bench.envelope.meters import API_ERRORS, OUTSIDE, Figures, child_process, connect, is_running, write_on_request
from tests.bench.envelope.phases import PHASES, Run, Unfinished, await_nodes, log, verify_pods
from tests.bench.envelope.zone import Zone

KUBUS_ONLY = ("restart", "zone")
SUMMARY = ("pods_per_s", "last_over_first", "write_ms.p99", "apply_percent", "cpu_ms_per_pod.total", "control_plane_gb.peak")
HEADLINES = {"pods_per_s": "start.pods_per_s", "last_over_first": "start.last_over_first", "write_ms.p99": "start.write_ms.p99",
             "restart_s": "restart.pods_s", "zone_loss_s": "zone.loss_s"}


def start_cluster(stack: contextlib.ExitStack, side: str, nodes: int, args: argparse.Namespace) -> Run:
    (planes.ROOT / "build").mkdir(exist_ok=True)
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(dir=planes.ROOT / "build")))
    others, zone = {"client": os.getpid()}, None
    if side == "kubus":
        if args.logs:
            stack.callback(shutil.copytree, folder / "state/logs", args.logs, dirs_exist_ok=True)
        zone = Zone(stack, nodes // 10) if "zone" in args.phases else None
        plane = planes.start_kubus(stack, folder, "--hollow", nodes, *(zone.options if zone else ()))
        if zone:
            zone.start(stack, folder / "state")
            others["hollow-zone"] = zone.process.pid
    else:
        plane = planes.start_kubernetes(stack, folder, *stand_in.CONTROLLER_OPTIONS)
        others["stand-in"], _ = stack.enter_context(child_process(functools.partial(stand_in.run_nodes, folder, plane.server, nodes)))
    others["writer"], writer = stack.enter_context(child_process(functools.partial(write_on_request, folder, plane.server)))
    log(f"{side} with {nodes:,} nodes runs in {folder}")

    def pids() -> dict[str, int]:
        return plane.pids() | {name: pid for name, pid in others.items() if is_running(pid)}

    return Run(connect(folder, plane.server), plane, pids, writer, nodes, args.limit, zone, signal.SIGKILL if args.kill else signal.SIGTERM)


def run_phase(run: Run, phase: str, after_failure: bool) -> bool:
    """Returns whether the phase finished in time, with the right result and without a restart that it didn't cause."""
    before = run.pids()
    wrong: list[str] = []
    try:
        if after_failure:
            verify_pods(run, f"{phase}.before")
        elif phase == "start":
            await_nodes(run, run.deadline() + planes.START_PATIENCE_S)
        PHASES[phase](run)
    except (Unfinished, *API_ERRORS) as error:
        wrong.append(str(error))
    after = run.pids()
    if ended := [name for name, pid in before.items() if after.get(name) != pid and (phase != "restart" or name in OUTSIDE)]:
        wrong.append(f"these processes ended: {', '.join(ended)}")
    summary = "".join(f"; {name} {run.out[f'{phase}.{name}']:.4g}" for name in SUMMARY if f"{phase}.{name}" in run.out)
    log(f"{phase}: {'FAILED: ' + '; '.join(wrong) if wrong else 'checked'}{summary}")
    run.add(phase, {"finished": not wrong})
    return not wrong


def measure(side: str, nodes: int, args: argparse.Namespace) -> Figures:
    with contextlib.ExitStack() as stack:
        run, failures = start_cluster(stack, side, nodes, args), 0
        for phase in PHASES:
            if phase in args.phases and (side == "kubus" or phase not in KUBUS_ONLY):
                failures += not run_phase(run, phase, failures > 0)
                if failures and f"{phase}.pods" not in run.out:
                    break  # the cluster hasn't recovered
    out = run.out | {name: run.out[source] for name, source in HEADLINES.items() if source in run.out}
    if peaks := [value for name, value in out.items() if name.endswith(".control_plane_gb.peak")]:
        out["control_plane_gb"] = max(peaks)
    return out | {"nodes": nodes, "failures": failures}


def find_largest(args: argparse.Namespace) -> Figures:
    """Returns the figures of the largest size up to --nodes that Kubernetes finishes, to within a tenth or one namespace."""
    step = mix.NODES_PER_NAMESPACE
    finished, failed, nodes = 0, args.nodes + step, step
    best: Figures = {}
    while failed - finished > max(step, finished // 10):
        figures = measure("kubernetes", nodes, args)
        if figures["failures"]:
            failed, best = nodes, best or figures
        else:
            finished, best = nodes, figures
        # The next size is the one that this rate would just finish.
        fits = int(figures.get("pods_per_s", 0) * args.limit / mix.PODS) * step
        nodes = min(max(fits, finished + max(step, finished // 10 // step * step)), failed - step)
    return best | ({"unfinished_nodes": failed} if failed <= args.nodes else {})


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/bench/envelope/run", description=__doc__)
    parser.add_argument("--nodes", type=int, default=5000, help=f"a multiple of {mix.NODES_PER_NAMESPACE}; default: %(default)s")
    parser.add_argument("--limit", type=float, default=900, metavar="SECONDS", help="for each phase; default: %(default)s")
    parser.add_argument("--phases", type=lambda text: ["start", *text.split(",")], default=",".join(PHASES),
                        help="default: %(default)s. They run in this order, and start always runs")
    parser.add_argument("--on", choices=("kubus", "kubernetes", "both"), default="kubus", help="default: %(default)s")
    parser.add_argument("--largest", action="store_true",
                        help="instead of --nodes, take the largest size up to it at which Kubernetes finishes each phase within --limit")
    parser.add_argument("--kill", action="store_true", help="restart the control plane with SIGKILL instead of SIGTERM")
    parser.add_argument("--logs", type=pathlib.Path, metavar="FOLDER", help="copy the logs of Kubus there")
    parser.add_argument("--in-namespace", action="store_true", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.nodes <= 0 or args.nodes % mix.NODES_PER_NAMESPACE:
        parser.error(f"--nodes must be a positive multiple of {mix.NODES_PER_NAMESPACE}")
    if not args.limit > 0:
        parser.error("--limit must be positive")
    if unknown := [phase for phase in args.phases if phase not in PHASES]:
        parser.error(f"--phases: {unknown[0]!r} is not one of {', '.join(PHASES)}")
    if args.largest and args.on == "kubus":
        parser.error("--largest needs --on kubernetes or --on both")
    return args


def main() -> int:
    args = parse_arguments()
    if not args.in_namespace:
        if args.on != "kubus":
            planes.install("kubernetes")
        planes.enter_namespace()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # stops the control plane too
    gc.set_threshold(1_000_000)  # collections would slow the parsing of a large list
    theirs: Figures = {}
    ours: Figures = {}
    if args.on != "kubus":
        theirs = find_largest(args) if args.largest else measure("kubernetes", args.nodes, args)
    if args.on != "kubernetes":
        ours = measure("kubus", int(theirs.get("nodes", args.nodes)), args)
    for phase, name in (("start", "ratio_to_kubernetes"), ("update", "update.ratio_to_kubernetes"), ("delete", "delete.ratio_to_kubernetes")):
        if ours.get(f"{phase}.finished") and theirs.get(f"{phase}.finished"):
            ours[name] = ours[f"{phase}.pods_per_s"] / theirs[f"{phase}.pods_per_s"]
    out = {f"envelope.{name}": value for name, value in ours.items()} | {f"envelope.kubernetes.{name}": value for name, value in theirs.items()}
    print(json.dumps({name: int(value) if value % 1 == 0 else float(f"{value:.4g}") for name, value in sorted(out.items())}, indent=1))
    return 1 if ours.get("failures") or theirs.get("failures") else 0


if __name__ == "__main__":
    sys.exit(main())
