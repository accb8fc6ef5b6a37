"""The cluster of `failovers`: three members, PostgreSQL with an automatic standby, and clients on each machine."""
import contextlib
import json
import math
import os
import random
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import clients
import copies
import database
from clients import Ack
from cluster import API_ADDRESS
from copies import Json
from database import CLAIM, NODE_PORT, POD
from lab import HERE, Failure, Lab, Machine, wait_for
from life import save_logs
from sites import manifest

PAUSE_SECONDS = 5
VISITORS_ADDRESS = "10.77.0.210"  # of a load balancer, so any one machine can hold it


def load() -> Json:
    """Returns the load average, and the percentage of the last minute in which a task has waited for a processor or a disk."""
    files = [file for name in ("cpu", "io") if (file := Path("/proc/pressure", name)).exists()]
    return {"load": round(os.getloadavg()[0], 1)} | {f"{file.name}_pressure": float(file.read_text().split()[2].partition("=")[2]) for file in files}


class Trio:
    def __init__(self, lab: Lab, seed: int, mebibytes: int, logs: Path):
        self.lab, self.random, self.mebibytes, self.logs = lab, random.Random(seed), mebibytes, logs
        self.machines = [lab.new_machine() for _ in range(3)]
        self.admin = self.source = self.standby = self.machines[0]
        self.scale = (mebibytes + 14) // 15  # of pgbench
        self.log = clients.Log(lab.work)
        self.pair: Json = {}  # the VolumeStandby at the last `settle`, like the next two
        self.server = self.container = ""
        self.fenced: list[float] = []  # the times at which the source's lease had ended
        self.client_processes: list[subprocess.Popen[bytes]] = []
        lab.before_power_off = self.save_logs

    def save_logs(self, machine: Machine) -> None:
        save_logs(machine, self.logs, f"-until-{self.lab.elapsed():.0f}s")

    def kubus(self, line: str, stdin: str = "") -> str:
        return self.admin.run("kubus", *line.split(), stdin=stdin, quiet=line.startswith(("get", "member list"))).out

    def get(self, what: str) -> Json:
        return json.loads(self.kubus(f"get {what} -n shop -o json"))

    def note_state(self) -> None:
        self.admin.run("timeout", 20, "sh", "-c", "kubus get nodes,pods -A -o wide; kubus get volumestandbys,volumemoves -A -o yaml; kubus why -A", check=False)

    def machine(self, name: str) -> Machine:
        return next(machine for machine in self.machines if machine.name == name)

    def query(self, sql: str) -> list[str]:
        return database.query(self.source.address, sql, 60)

    def create(self) -> None:
        claim = self.mebibytes + 500
        options = f"--ingress on --pool {3 * claim + 1024}Mi --wait 120"
        self.kubus(f"up --schedulable --load-balancer-range {VISITORS_ADDRESS}-{VISITORS_ADDRESS} {options}")
        join = self.kubus(f"token create --control-plane --api-address {API_ADDRESS}")
        for machine in self.machines[1:]:
            machine.run(*join.split(), *options.split())
        self.kubus(f"image import {database.build_image()} --timeout 3m")
        self.kubus("apply -f -", "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
        balancer = {"type": "LoadBalancer", "selector": {"app": "postgres"}, "ports": [{"port": NODE_PORT, "targetPort": 5432}]}
        self.kubus("apply -f - -n shop", database.manifests(pooled=True, pooled_mib=claim) + manifest("v1", "Service", "visitors", spec=balancer))
        wait_for("the database doesn't start", lambda: self.query("alter system set max_wal_size = '128MB'") == [])
        self.query("alter system set jit = off")  # the image lacks LLVM
        self.query("select pg_reload_conf(); create table orders (id bigint); create table bulk (note text)")
        subprocess.run(f"pgbench -i -I dtGp -s {self.scale} -h {self.source.address} -p {NODE_PORT} -U vote postgres".split(), check=True, stderr=self.lab.transcript)
        self.query("checkpoint")
        self.kubus(f"annotate pvc {CLAIM} -n shop kubus.io/standby=automatic")
        for machine in self.machines:
            self.start_clients(machine)
        self.spawn_clients([], "switch", VISITORS_ADDRESS, "visitor")
        threading.Thread(target=self.watch_fence, daemon=True).start()

    def spawn_clients(self, entry: list[str], name: str, address: str, *kinds: str) -> None:
        words = [sys.executable, "-B", HERE / "clients.py", self.lab.work, name, address, self.scale * 100000, *kinds]
        self.client_processes.append(subprocess.Popen([*entry, *map(str, words)], stderr=self.lab.transcript))

    def start_clients(self, machine: Machine) -> None:
        self.spawn_clients(machine.entry(), machine.name, machine.address, "service", "direct", "patient")

    def boot(self, machine: Machine) -> None:
        machine.power_on()
        self.start_clients(machine)
        machine.run("kubus", "up", "--wait", 120)

    def lease_end(self) -> float:
        """Returns infinity while the source has no fence."""
        with contextlib.suppress(OSError, ValueError):
            files = Path(f"/proc/{self.source.init}/root/run").glob("kubus-leases-*.json")
            return min(end["wall"] for file in files for end in json.loads(file.read_text()).values()) / 1e9
        return math.inf

    def watch_fence(self) -> None:
        while True:
            if self.lease_end() < time.time():
                self.fenced.append(time.time())
            time.sleep(0.1)

    def read_container(self) -> str:
        return self.get(f"pod {POD}")["status"].get("containerStatuses", [{}])[0].get("containerID", "")

    def settle(self) -> None:
        """Waits until the failover is armed and all clients write, and records the roles."""
        since = time.time()

        def is_armed() -> bool:
            self.pair = self.get(f"volumestandby {CLAIM}")
            if self.pair.get("status", {}).get("automatic") != "Armed":
                raise Failure(str(self.pair.get("status")))
            self.source, self.standby = (self.machine(self.pair["spec"][role]) for role in ("source", "nodeName"))
            return copies.is_current(self.pair, self.source, since)

        # A move would block the next automatic failover for ten minutes.
        for move in wait_for("the API doesn't answer", lambda: self.get("volumemoves"))["items"]:
            self.kubus(f"delete volumemove {move['metadata']['name']} -n shop")
        wait_for("the failover isn't armed", is_armed, 120 + self.mebibytes / 4)
        copies.check_equal(self.pair)
        self.server, self.container = self.get(f"pod {POD}")["status"]["podIP"], self.read_container()
        (self.lab.work / clients.POD_ADDRESS).write_text(self.server)
        wait_for("not all clients write", lambda: len({(ack.machine, ack.kind) for ack in self.log.since(since) if ack.server == self.server}) == 3 * 3 + 1, 90)

    def leader(self) -> Machine:
        def read() -> list[str]:
            rows = [line.split() for line in self.kubus("member list").splitlines()]
            return [row[0] for row in rows if row[2:3] == ["leader"]] * (sum(row[2:3] == ["follower"] for row in rows) == 2)

        return self.machine(wait_for("the store lacks its leader or a follower", read)[0])

    def restart(self, machine: Machine, component: str, number: signal.Signals) -> None:
        self.lab.note(f"{number.name} for {component} of {machine.name}")
        os.kill(process := machine.process_of(component), number)
        wait_for(f"{component} of {machine.name} doesn't start again", lambda: machine.process_of(component) != process)

    def pauses(self, acks: list[Ack], machines: list[Machine], began: float, ended: float) -> Json:
        """Returns the longest pause of the database, that of these machines' clients of the Service, and the time for which the fence was closed."""
        start, end = clients.longest_pause(acks, began, ended)
        of_clients = [clients.longest_pause([ack for ack in acks if (ack.machine, ack.kind) == (one.name, "service")], began, ended) for one in machines]
        return {"pause_s": end - start, "client_pause_s": max(end - start for start, end in of_clients), "pause_at": start - began,
                "fenced_s": 0.1 * sum(began < when < ended for when in self.fenced)}

    def judge_continuity(self, figures: Json) -> list[str]:
        """Returns the violations of: no long pause, no restart, no failover."""
        found = [f"{name} is over {PAUSE_SECONDS}" for name in ("pause_s", "client_pause_s") if figures[name] > PAUSE_SECONDS]
        if wait_for("the API doesn't answer", lambda: self.get("volumemoves"))["items"]:
            return [*found, "the claim has a VolumeMove"]
        return found + ["the database has restarted"] * (self.read_container() != self.container)
