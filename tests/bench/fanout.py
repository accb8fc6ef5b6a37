"""The fan-out part of tests/bench/run: what an event and a watcher cost the gateway, and how soon events arrive. Each run has a new
cluster, so it can't reuse memory of an earlier one."""
from types import ModuleType

import busy

WATCHERS, WRITES_PER_S = 2000, 20  # each write is for all watchers
SELECTING_WATCHERS, SELECTORS, SELECTED_WRITES_PER_S = 10_000, 1000, 500


def run_load(bench: ModuleType, state: str, *args: object) -> busy.Figures:
    with busy.new_cluster(bench, state) as cluster:
        figures: busy.Figures = bench.figures(bench.BIN / "fanout-load", f"{state}/kubeconfig", cluster.pids()["gateway"], *args)
        return figures


def measure(bench: ModuleType, directory: str, seconds: int, out: busy.Figures) -> None:
    for protocol, name in (("h2", "fanout"), ("http/1.1", "fanout.http1")):
        f = run_load(bench, f"{directory}/{name}", protocol, WATCHERS, 1, WRITES_PER_S, seconds)
        out[f"{name}.gateway_us_per_event"] = round(f["gateway_cpu_ns"] / f["count"] / 1000, 2)
        out[f"{name}.gateway_kb_per_watcher"] = round((f["gateway_bytes_after"] - f["gateway_bytes_before"]) / WATCHERS / 1000, 1)
        out[f"{name}.watchers2k_p99_ms"] = f["p99_ms"]
    f = run_load(bench, f"{directory}/selectors", "h2", SELECTING_WATCHERS, SELECTORS, SELECTED_WRITES_PER_S, seconds)
    out["fanout.watchers10k_p50_ms"], out["fanout.watchers10k_p99_ms"] = f["p50_ms"], f["p99_ms"]
