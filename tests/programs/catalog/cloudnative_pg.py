"""CloudNativePG with the database of the guide "A database that loses nothing"."""
import base64
import itertools
import json
import os
import random
import statistics
import subprocess
import threading
import time
from dataclasses import dataclass

from lab import Failure, wait_for

from tests.applications.commands import say
from tests.e2e.guides.page import read_blocks

from ..cluster import PATIENCE, Cluster
from ..images import debian_root, image
from ..machines import Machines
from ..program import Program, provide, version_of

POSTGRES, NODE_PORT, WRITERS = 17, 30432, 3
CUTS = int(os.environ.get("POWER_CUTS", "10"))
OUTSIDE = f"""---
{{apiVersion: v1, kind: Service, metadata: {{name: outside}},
 spec: {{type: NodePort, selector: {{cnpg.io/cluster: orders, cnpg.io/instanceRole: primary}}, ports: [{{port: 5432, nodePort: {NODE_PORT}}}]}}}}
"""


@dataclass
class Commit:
    row: int
    began: float
    ended: float


class CloudNativePG(Program):
    title = "CloudNativePG"
    job = "with synchronous replicas, power cuts of the primary lose no acknowledged row"
    settings = f"As in [the guide](../guides/lossless-database.md), with Debian's PostgreSQL {POSTGRES}."

    def __init__(self) -> None:
        self.rows = itertools.count()
        self.commits: list[Commit] = []

    def prepare(self) -> None:
        self.folder = provide("cloudnative-pg")
        self.version = version_of(self.folder)
        image("cloudnative-pg/cloudnative-pg", {"/operator/manager_amd64": self.folder / "bin/manager", "/manager": "operator/manager_amd64"}, ["/manager"], 65532)
        root = debian_root(f"postgresql-{POSTGRES}", "trixie")
        (root / f"usr/lib/postgresql/{POSTGRES}/lib/llvmjit.so").unlink(missing_ok=True)  # the image lacks LLVM
        image("cloudnative-pg/postgresql", {}, user=26, root=root, path=f"/usr/lib/postgresql/{POSTGRES}/bin")

    def install(self, c: Cluster) -> None:
        for block in read_blocks("guides/lossless-database"):
            c.run("env", "-C", self.folder / "source/releases", "bash", "-ec", block.commands)
        c.apply(OUTSIDE, "orders")
        self.wait_until_healthy(c)
        self.password = base64.b64decode(c.get("secret orders-app -n orders")["data"]["password"]).decode()
        wait_for("the database doesn't answer", lambda: self.query("10.77.0.1", "create table if not exists orders (id bigint)") == [])

    def query(self, address: str, sql: str, seconds: float = 10) -> list[str]:
        words = ["psql", "-qAtX", f"host={address} port={NODE_PORT} user=app dbname=app", "-c", sql]
        try:
            result = subprocess.run(words, env={**os.environ, "PGPASSWORD": self.password}, capture_output=True, text=True, timeout=seconds)
        except subprocess.TimeoutExpired as error:
            raise Failure("the database is silent") from error
        if result.returncode:
            raise Failure(result.stderr)
        return result.stdout.split()

    def insert(self, address: str, seconds: float) -> bool:
        row, began = next(self.rows), time.monotonic()
        self.query(address, f"insert into orders values ({row})", seconds)
        self.commits.append(Commit(row, began, time.monotonic()))
        return True

    def wait_until_healthy(self, c: Cluster) -> str:
        """Returns the primary's machine, once both replicas stream from it."""
        def read() -> str:
            status = c.get("cluster orders -n orders").get("status", {})
            if status.get("phase") != "Cluster in healthy state" or status.get("readyInstances") != 3:
                raise Failure(json.dumps({key: status.get(key) for key in ("phase", "phaseReason", "readyInstances")}))
            primary = status["currentPrimary"]
            replicas = c.kubectl(f"exec {primary} -n orders -c postgres -- psql -Atc", "select count(*) from pg_stat_replication where sync_state = 'quorum'")
            return c.get(f"pod {primary} -n orders")["spec"]["nodeName"] if replicas.strip() == "2" else ""

        return wait_for("the database isn't healthy", read, 2 * PATIENCE)

    def check_rows(self) -> None:
        acknowledged = {str(commit.row) for commit in self.commits}
        if lost := acknowledged - set(wait_for("the rows can't be read", lambda: self.query("10.77.0.1", "select id from orders"))):
            raise Failure(f"{len(lost)} acknowledged rows are lost")

    def check(self, c: Cluster, turn: int) -> None:
        self.wait_until_healthy(c)
        wait_for("no commit succeeds", lambda: self.insert("10.77.0.1", 10))
        self.check_rows()

    def write(self, m: Machines, done: threading.Event) -> None:
        while not done.wait(0.2):
            try:
                self.insert(random.choice([machine for machine in m.all if machine.is_on]).address, 2)
            except Failure:
                continue  # the row isn't acknowledged, so it may be missing

    def fail_over(self, m: Machines) -> float:
        """Returns the seconds from a power cut of the primary to the next commit."""
        machine = m.named(self.wait_until_healthy(m.c))
        m.c.wait_for_workloads("cnpg-system")
        operator = m.c.get("leases -n cnpg-system")["items"][0]["spec"]["holderIdentity"].partition("_")[0]
        with_operator = m.c.get(f"pod {operator} -n cnpg-system")["spec"]["nodeName"] == machine.name
        count = len(self.commits)
        wait_for("the writers fail", lambda: len(self.commits) > count + 50)
        cut = time.monotonic()
        machine.power_off()
        off = time.monotonic()
        seconds = min(wait_for("no commit follows the power cut", lambda: [one.ended for one in self.commits if one.began > off], PATIENCE)) - cut
        say(f"cnpg: the next commit came {seconds:.1f} s after the power cut of {machine.name}{', which ran the leading operator' * with_operator}")
        m.boot(machine)
        self.wait_until_healthy(m.c)
        self.check_rows()
        return seconds

    def endure(self, m: Machines) -> str:
        done = threading.Event()
        for _ in range(WRITERS):
            threading.Thread(target=self.write, args=[m, done], daemon=True).start()
        try:
            times = [self.fail_over(m) for _ in range(CUTS)]
        finally:
            done.set()
        print(f"cnpg.failover_s {statistics.median(times):.1f}\ncnpg.failover_max_s {max(times):.1f}")
        return (f"{CUTS} power cuts lost none of {len(self.commits):,} rows. "
                f"The next commit came after {statistics.median(times):.0f} s (median), at worst {max(times):.0f} s.")
