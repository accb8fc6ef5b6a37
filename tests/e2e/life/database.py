"""The application: PostgreSQL with the manual's recipe for backups, and a writer that records each acknowledged row."""
import hashlib
import itertools
import json
import os
import re
import socket
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

from lab import HERE, Failure

ROOT = HERE.parents[2]
CLAIM, POD, WORKLOAD, NODE_PORT = "orders", "postgres-0", "statefulset/postgres", 30432
IMAGE = "kubus.local/postgres:1"
READ_ROWS = "select id from orders"
PRINT_ROWS = f"exec /usr/lib/postgresql/*/bin/psql -At -h /tmp -U vote -c '{READ_ROWS}' postgres"  # for a shell in its container
# Each machine and each trial unpacks the image, and these are most of its files.
UNUSED = " ".join(f"--exclude={name}" for name in ("bitcode", "gconv", "man", "perl5", "zoneinfo/right", "zoneinfo/posix", "zoneinfo/A*", "zoneinfo/Europe"))


def build_image() -> Path:
    """Returns the archive of the example's PostgreSQL. It trusts all clients, which keeps `query` short, and has checksums and a small log."""
    start = (ROOT / "compose/examples/vote/start-postgres").read_text()
    start = start.replace("scram-sha-256", "trust").replace("initdb ", "initdb --wal-segsize 1 --data-checksums ")
    cache = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "kubus-life")
    archive = cache / f"postgres-{hashlib.sha256((start + UNUSED).encode()).hexdigest()[:12]}.tar"
    if not archive.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as folder:
            script, built = Path(folder, "start"), Path(folder, "image.tar")
            script.write_text(start)
            script.chmod(0o755)
            without = [word for name in ("libllvm*", "libz3*", "perl*", "libperl*", "locales") for word in ("--without", name)]
            subprocess.run([ROOT / "compose/images/from-packages", *without, "postgresql", "dash", "coreutils", "base-files", "--",
                            "--name", IMAGE, "--add", f"{script}=/start", "--entrypoint", "/start", "-o", built], check=True, env={**os.environ, "TAR_OPTIONS": UNUSED})
            built.rename(archive)
    return archive


def manifests(pooled: bool, release: str = "0", claim: str = CLAIM, crashes: bool = False, with_database: bool = True, pooled_mib: int = 96) -> str:
    """Returns the application's objects. The StatefulSet is the manual's recipe, with the other fields added. A claim in a pool needs no recipe."""
    recipe = re.findall(r"^# postgres-backups.yaml\n(.*?)^```", (ROOT / "docs/reference/backups.md").read_text(), re.S | re.M)[0]
    size, more = "1Gi", ""
    if pooled:
        recipe, size, more = "spec:\n  template:\n    metadata:\n", f"{pooled_mib}Mi", ", storageClassName: snapshots"
    container = {
        "name": "postgres", "image": IMAGE, "imagePullPolicy": "Never", "command": ["false" if crashes else "/start"],
        "env": [{"name": "PGDATA", "value": "/data/postgres"}, {"name": "PGUSER", "value": "vote"}, {"name": "RELEASE", "value": release},
                {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "postgres", "key": "password"}}}],
        "readinessProbe": {"tcpSocket": {"port": 5432}, "periodSeconds": 1}, "volumeMounts": [{"name": "data", "mountPath": "/data"}]}

    def head(version: str, kind: str, name: str) -> str:
        return f"---\napiVersion: {version}\nkind: {kind}\nmetadata: {{name: {name}, namespace: shop, labels: {{app: shop}}}}\n"

    text = head("v1", "Secret", "postgres") + "stringData: {password: change-me}\n" + head("v1", "Service", "postgres")
    text += f"spec: {{type: NodePort, selector: {{app: postgres}}, ports: [{{port: 5432, nodePort: {NODE_PORT}}}]}}\n"
    if not with_database:
        return text
    text += head("v1", "PersistentVolumeClaim", claim) + f"spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: {size}}}}}{more}}}\n"
    text += head("apps/v1", "StatefulSet", "postgres") + recipe.replace("    metadata:\n", "    metadata:\n      labels: {app: postgres}\n")
    return text + f"""\
    spec:
      terminationGracePeriodSeconds: 5
      securityContext: {{runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}}
      containers: [{json.dumps(container)}]
      volumes: [{{name: data, persistentVolumeClaim: {{claimName: {claim}}}}}]
  selector: {{matchLabels: {{app: postgres}}}}
"""


class Connection:
    def __init__(self, address: str, port: int, seconds: float):
        self.socket = socket.create_connection((address, port), timeout=1)
        self.socket.settimeout(seconds)
        self.replies = self.socket.makefile("rb")

    def __enter__(self) -> "Connection":
        self.exchange(b"", b"\0\3\0\0user\0vote\0database\0postgres\0\0")
        return self

    def __exit__(self, *_: object) -> None:
        self.replies.close()
        self.socket.close()

    def exchange(self, kind: bytes, body: bytes) -> list[str]:
        self.socket.sendall(kind + struct.pack("!I", len(body) + 4) + body)
        rows: list[str] = []
        while len(header := self.replies.read(5)) == 5:
            content = self.replies.read(struct.unpack("!I", header[1:])[0] - 4)
            if header[:1] == b"Z":
                return rows
            if header[:1] == b"E":
                raise Failure(content.replace(b"\0", b" ").decode())
            if header[:1] == b"D":
                rows.append(content[6:].decode())
        raise Failure("PostgreSQL closed the connection")

    def query(self, sql: str) -> list[str]:
        """Returns the first column of the result, once the server has committed the statements."""
        return self.exchange(b"Q", sql.encode() + b"\0")


def query(address: str, sql: str, seconds: float = 5) -> list[str]:
    with Connection(address, NODE_PORT, seconds) as connection:
        return connection.query(sql)


class Writer:
    """Inserts rows during the entire life, and computes which of them must exist."""

    def __init__(self, now: Callable[[], float], commit: Callable[[str], list[str]]):
        self.now, self.commit = now, commit
        self.error = ""
        self.acknowledged: list[tuple[float, int]] = []
        self.lowest: dict[int, int] = {}  # by acknowledged row: the lowest one in the same files
        self.losses: list[tuple[float, frozenset[int]]] = [(0, frozenset())]  # the time of each accepted loss, and the rows that it left
        self.excused: frozenset[int] = frozenset()  # the rows that automatic failovers may have lost
        threading.Thread(target=self.write, daemon=True).start()

    def write(self) -> None:
        for row in itertools.count():
            try:
                lowest = self.commit(f"create table if not exists orders (id int); insert into orders values ({row}); select min(id) from orders")
                self.lowest[row] = int(lowest[0])
                self.acknowledged.append((self.now(), row))
            except (Failure, OSError) as error:
                self.error = str(error)  # the row may exist or not
            time.sleep(0.1)

    def required(self, at: float | None = None) -> frozenset[int]:
        """Returns the rows that the database must have at that time; by default now."""
        until = self.now() if at is None else at
        since, left = [loss for loss in self.losses if loss[0] <= until][-1]
        return (left | {row for when, row in self.acknowledged if since < when < until}) - self.excused

    def accept_loss(self, left: frozenset[int]) -> None:
        """Requires only these rows, and later ones. Each caller must state why outcome 1 permits the loss."""
        self.losses.append((self.now(), left))
