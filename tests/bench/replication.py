"""The replicated part of tests/bench/run: the speed of a store with three members, and what its clients notice of faults.
Everything shares the machine's processors and disk."""
import contextlib
import heapq
import http.client
import os
import pathlib
import random
import resource
import shutil
import signal
import statistics
import subprocess
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from types import ModuleType

import members
import planes
from members import BOTH, STORE, Figures, Members

FILLED = 100_000  # objects before the first measurement of speed
FAULT_RATE, CALM_RATE = 1000, 200  # writes per second
MEAN_KILL_INTERVAL_S, MAX_DOWN_S = 0.18, 0.6
KILLS_IN_A_ROW = 10  # then a write must succeed, or most kills would hit a store without a leader
MIB = 1 << 20


def measure_writes(bench: ModuleType, pids: dict[str, int], *argv: object) -> tuple[Figures, dict[str, int]]:
    """Runs a load. Returns its figures, and the microseconds of processor time per write of each process."""
    def seconds() -> dict[str, float]:
        client = resource.getrusage(resource.RUSAGE_CHILDREN)
        servers = {name: bench.cpu_ticks(pid) / os.sysconf("SC_CLK_TCK") for name, pid in pids.items()}
        return servers | {"client": client.ru_utime + client.ru_stime}

    before = seconds()
    figures = bench.figures(*argv)
    spent = {name: after - before[name] for name, after in seconds().items()}
    return figures, {name: round(1e6 * s / figures["count"]) for name, s in (spent | {"total": sum(spent.values())}).items()}


def roles(leader: int) -> list[str]:
    """Returns a name for each of the three members, given the leader's index."""
    names = ["follower1", "follower2"]
    names.insert(leader, "leader")
    return names


def measure_members(bench: ModuleType, store: Members, args: Namespace, out: Figures) -> None:
    bench.figures(bench.BIN / "store-load", store.credentials("admin", [store.settle()]), "fill", FILLED // (10 if args.small else 1))
    for writers in bench.WRITERS:
        leader = store.settle()
        pids = {f"{role}.{part}": process.pid for role, machine in zip(roles(store.machines.index(leader)), store.machines)
                for part, process in machine.running.items()}
        f, cpu = measure_writes(bench, pids, bench.BIN / "store-load", store.credentials("admin", [leader]), "create", writers, args.seconds)
        out[f"ha.creates_per_s.w{writers}"], out[f"ha.create_ms.w{writers}.p99"] = f["per_s"], f["p99_ms"]
        out.update({f"ha.cpu_us_per_write.w{writers}.{name}": us for name, us in cpu.items()})


def etcd_leader(ports: list[int]) -> int | None:
    """Returns the client port of the member that leads."""
    for port in ports:
        with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=5)) as connection:
            connection.request("GET", "/metrics")
            if b"\netcd_server_is_leader 1\n" in connection.getresponse().read():
                return port
    return None


@contextlib.contextmanager
def running_etcd(directory: str) -> Iterator[dict[int, int]]:
    """Runs three members of etcd with the stores' priority. Yields their process ids by client port."""
    planes.install("etcd")
    planes.require_current_etcd()
    ports = members.free_ports(2 * len(members.NAMES))
    peers = {name: f"http://127.0.0.1:{port}" for name, port in zip(members.NAMES, ports[len(members.NAMES):])}
    processes = {port: subprocess.Popen(
        [*members.NICE, "etcd", "--name", name, "--data-dir", f"{directory}/{name}", "--quota-backend-bytes", "8000000000",
         "--listen-client-urls", f"http://127.0.0.1:{port}", "--advertise-client-urls", f"http://127.0.0.1:{port}",
         "--listen-peer-urls", peers[name], "--initial-advertise-peer-urls", peers[name],
         "--initial-cluster", ",".join(f"{n}={url}" for n, url in peers.items())],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for name, port in zip(members.NAMES, ports)}
    try:
        yield {port: process.pid for port, process in processes.items()}
    finally:
        for process in processes.values():
            process.kill()
            process.wait()
        shutil.rmtree(directory, ignore_errors=True)


def measure_speed(bench: ModuleType, directory: str, args: Namespace, out: Figures) -> None:
    """Compares creates with puts into etcd. In both cases the client is connected to the leader's machine."""
    with members.running(bench, directory, "ha") as store:
        before = store.elections()
        measure_members(bench, store, args, out)
        out["ha.elections_at_full_load"] = store.elections() - before
    with running_etcd(f"{directory}/etcd3") as pids:
        for writers in bench.WRITERS:
            port = members.wait_for("a leader of etcd", lambda: etcd_leader(list(pids)))
            named = dict(zip(roles(list(pids).index(port)), pids.values()))
            f, cpu = measure_writes(bench, named, bench.BIN / "etcd-load", f"127.0.0.1:{port}", writers, args.seconds)
            out[f"etcd3.puts_per_s.w{writers}"], out[f"etcd3.put_ms.w{writers}.p99"] = f["per_s"], f["p99_ms"]
            out.update({f"etcd3.cpu_us_per_write.w{writers}.{name}": us for name, us in cpu.items()})
            out[f"ha.ratio_to_etcd3.w{writers}"] = round(out[f"ha.creates_per_s.w{writers}"] / f["per_s"], 2)


def record(prefix: str, store: Members, loads: list[Figures], out: Figures) -> None:
    """Records what all parts with member-load have in common. A request fails by a refusal, or after ten seconds of retries."""
    out[f"{prefix}.acknowledged_writes"] = sum(f["acknowledged"] for f in loads)
    out[f"{prefix}.lost_writes"] = sum(f["lost"] for f in loads)
    out[f"{prefix}.failed_requests"] = sum(f["failed"] for f in loads)
    out[f"{prefix}.refused_but_written"] = sum(f["refused_but_written"] for f in loads)
    out[f"{prefix}.longest_pause_s"] = round(max(f["longest_pause_ms"] for f in loads) / 1000, 3)
    out[f"{prefix}.slowest_request_s"] = round(max(f["max_ms"] for f in loads) / 1000, 3)
    out[f"{prefix}.inconsistent_members"] = store.count_inconsistent()
    out[f"{prefix}.unexpected_exits"] = store.unexpected_exits()


def fail_over(store: Members, silent: bool) -> tuple[float, Figures]:
    """Kills the leader's machine, or suspends it if `silent`, and brings it back. Returns the seconds until a write of a client on
    another machine succeeded, and the figures of that client."""
    leader = store.settle()
    load = store.load([random.choice([m for m in store.machines if m is not leader])], FAULT_RATE)
    load.wait_for_write()
    time.sleep(random.uniform(0.3, 0.6))
    began = time.monotonic()
    if silent:
        leader.send(signal.SIGSTOP)
    else:
        leader.kill()
    seconds = load.wait_for_write() - began
    leader.send(signal.SIGCONT)
    print(f"  {leader.name} {'suspended' if silent else 'killed'}: {seconds:.3f} s", file=sys.stderr)
    store.settle()
    return seconds, load.finish()


def measure_failover(bench: ModuleType, directory: str, runs: int, out: Figures) -> None:
    """A kill closes the machine's connections, and a power cut doesn't: further runs imitate that by suspending the machine."""
    with members.running(bench, directory, "failover") as store:
        loads: list[Figures] = []
        before = store.elections()
        for name, count, silent in (("ha.failover_s", runs, False), ("ha.silent_failover_s", max(1, runs // 5), True)):
            seconds, figures = zip(*(fail_over(store, silent) for _ in range(count)))
            out[f"{name}.p50"], out[f"{name}.max"] = round(statistics.median(seconds), 3), round(max(seconds), 3)
            loads += figures
        out["ha.failover.runs"], out["ha.failover.elections"] = len(loads), store.elections() - before
        record("ha.failover", store, loads, out)


def kill_at_random(store: Members, count: int) -> None:
    """Kills running stores or machines, one or all three, and restarts each at once or a little later."""
    restarts: list[tuple[float, int]] = []  # time and machine

    def restart_until(end: float) -> None:
        while restarts and restarts[0][0] <= end:
            at, index = heapq.heappop(restarts)
            time.sleep(max(0, at - time.monotonic()))
            store.machines[index].start()

    for _ in range(count):
        due = time.monotonic() + random.expovariate(1 / MEAN_KILL_INTERVAL_S)
        restart_until(due)
        if len(restarts) == len(store.machines):
            restart_until(restarts[0][0])
        time.sleep(max(0, due - time.monotonic()))
        alive = [i for i in range(len(store.machines)) if i not in (index for _, index in restarts)]
        parts = random.choice([BOTH, (STORE,)])
        for index in alive if random.random() < 0.1 else [random.choice(alive)]:
            store.machines[index].kill(parts)
            heapq.heappush(restarts, (time.monotonic() + random.choice([0, random.uniform(0, MAX_DOWN_S)]), index))
    restart_until(time.monotonic() + MAX_DOWN_S)


def measure_kills(bench: ModuleType, directory: str, kills: int, out: Figures) -> None:
    """Counts acknowledged writes that kills lose. The longest pause spans several kills; recovery is the time after the last of a row."""
    with members.running(bench, directory, "kills") as store:
        load = store.load(store.machines, FAULT_RATE)
        load.wait_for_write()
        recoveries = []
        for done in range(0, kills, KILLS_IN_A_ROW):
            kill_at_random(store, min(KILLS_IN_A_ROW, kills - done))
            restarted = time.monotonic()
            recoveries.append(load.wait_for_write() - restarted)
        store.settle()
        out["ha.kills.count"], out["ha.kills.elections"] = kills, store.elections()
        out["ha.kills.recovery_s.max"] = round(max(recoveries), 3)
        record("ha.kills", store, [load.finish()], out)


def measure_restarts(bench: ModuleType, directory: str, rounds: int, out: Figures) -> None:
    """Stops and starts one machine after the other, as an upgrade does. The client moves to another machine when its own stops."""
    with members.running(bench, directory, "restarts") as store:
        load = store.load(store.machines, FAULT_RATE)
        load.wait_for_write()
        for machine in rounds * store.machines:
            machine.stop()
            store.settle()
        out["ha.restarts.count"] = rounds * len(store.machines)
        record("ha.restarts", store, [load.finish()], out)


def memory_mb(pid: int) -> float:
    """Returns the resident memory of a process without mapped files."""
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("RssAnon:")[1].split()[0]) / 1024


def disk_mb(directory: pathlib.Path) -> float:
    blocks = 0
    for path in directory.iterdir():
        with contextlib.suppress(FileNotFoundError):  # the store removes old segments
            blocks += path.stat().st_blocks
    return blocks * 512 / MIB


def measure_calm(bench: ModuleType, directory: str, minutes: float, out: Figures) -> None:
    """Counts elections under a steady load without faults, and samples the largest memory and log of a store each second."""
    with members.running(bench, directory, "calm") as store:
        before = store.elections()
        load = store.load(store.machines, CALM_RATE)
        memory = log = 0.0
        began = time.monotonic()
        for second in range(1, round(60 * minutes) + 1):
            time.sleep(max(0, began + second - time.monotonic()))
            for machine in store.machines:
                machine.start()
                memory = max(memory, memory_mb(machine.running[STORE].pid))
                log = max(log, disk_mb(machine.state / "log"))
            if second % 60 == 0:
                print(f"  minute {second // 60}: {store.elections() - before} elections, memory {memory:.0f} MB, log {log:.0f} MB", file=sys.stderr)
        out["ha.calm.minutes"], out["ha.calm.elections"] = minutes, store.elections() - before
        out["ha.calm.store_memory_mb.max"], out["ha.calm.log_mb.max"] = round(memory), round(log)
        figures = load.finish()
        out["ha.calm.create_ms.p99"] = round(figures["p99_ms"], 1)
        record("ha.calm", store, [figures], out)


def parts(bench: ModuleType, directory: str, args: Namespace, out: Figures) -> dict[str, Callable[[], None]]:
    return {
        "ha": lambda: measure_speed(bench, directory, args, out),
        "failover": lambda: measure_failover(bench, directory, args.failovers, out),
        "kills": lambda: measure_kills(bench, directory, args.kills, out),
        "restarts": lambda: measure_restarts(bench, directory, args.restart_rounds, out),
        "calm": lambda: measure_calm(bench, directory, args.calm_minutes, out),
    }
