"""The databases of `power-cuts`. Each row of a writer is one transaction with a transfer between accounts, which changes pages all over a table and its index."""
import random
import re
import shutil
import socket
import subprocess
import time
from abc import ABC, abstractmethod
from pathlib import Path

import database
import sites
from database import Writer
from lab import Failure, Lab, Machine
from sites import manifest

SQLITE_IMAGE, ACCOUNTS = "kubus.local/sqlite:1", 20000


def build_sqlite_image(lab: Lab) -> Path:
    programs = {"/bin/busybox": shutil.which("busybox"), "/bin/sqlite3": shutil.which("sqlite3")}
    libraries = re.findall(r"\s(/\S+)", subprocess.check_output(["ldd", str(programs["/bin/sqlite3"])], text=True))
    files = [f"--add={Path(str(source)).resolve()}={target}" for target, source in (programs | dict(zip(libraries, libraries))).items()]
    subprocess.run([lab.programs / "kubus-image", "--name", SQLITE_IMAGE, *files, "-o", lab.work / "sqlite.tar"], check=True, stdout=subprocess.DEVNULL)
    return lab.work / "sqlite.tar"


class Ledger(ABC):
    schema = ""  # of the accounts

    def __init__(self, first: Machine, claim: str):
        self.first, self.claim = first, claim
        self.writer = Writer(time.time, self.transfer)

    @abstractmethod
    def manifests(self) -> str: ...

    @abstractmethod
    def query(self, sql: str, seconds: float = 60) -> list[str]: ...

    @abstractmethod
    def check_files(self) -> None:
        """Runs the database's own check."""

    def fill(self) -> None:
        self.query(f"begin; create table {self.schema}accounts (id integer primary key, balance int, note text); create index {self.schema}balances on accounts (balance);"
                   f"insert into accounts with recursive n(id) as (select 0 union all select id + 1 from n where id < {ACCOUNTS}) select id, 0, '{'x' * 100}' from n; commit")

    def transfer(self, sql: str) -> list[str]:
        payer, payee = random.sample(range(ACCOUNTS), 2)
        return self.query(f"begin; update accounts set balance = balance - 1 where id = {payer}; update accounts set balance = balance + 2 where id = {payee}; {sql}; commit", 5)

    def check(self) -> None:
        self.check_files()
        if (difference := self.query("select (select sum(balance) from accounts) - (select count(*) from orders)")) != ["0"]:
            raise Failure(f"{self.claim} has a part of a transaction: the accounts and the rows differ by {difference}")


class Postgres(Ledger):
    def manifests(self) -> str:
        return database.manifests(pooled=True)

    def query(self, sql: str, seconds: float = 60) -> list[str]:
        return database.query(self.first.address, sql, seconds)

    def fill(self) -> None:
        for sql in ("alter system set max_wal_size = '4MB'", "alter system set min_wal_size = '2MB'", "select pg_reload_conf()"):  # so rounds meet checkpoints
            self.query(sql)
        super().fill()

    def check_files(self, schemas: str = "public") -> None:
        """Reading the pages also verifies their checksums."""
        command = f"exec /usr/lib/postgresql/*/bin/pg_amcheck -h /tmp --install-missing --heapallindexed --parent-check --schema '{schemas}' postgres"
        self.first.run("kubus", "exec", database.POD, "-n", "shop", "--", "sh", "-c", command)


class Sqlite(Ledger):
    """With one claim, it has a write-ahead log. With two, it has rollback journals, and each transaction changes both claims."""

    def __init__(self, first: Machine, port: int, *claims: str):
        self.port, self.claims = port, claims
        self.setup = [".dbconfig no_ckpt_on_close on", "pragma journal_mode = wal", "pragma wal_autocheckpoint = 200"]
        if len(claims) > 1:
            self.setup, self.schema = [f"attach '/{claims[1]}/db' as second"], "second."
        super().__init__(first, claims[0])

    def manifests(self) -> str:
        setup = [word for line in (".timeout 60000", ".output /dev/null", *self.setup, ".output") for word in ("-cmd", line)]
        command = ["/bin/busybox", "nc", "-ll", "-p", str(self.port), "-e", "/bin/sqlite3", "-bail", "-batch", *setup, f"/{self.claim}/db"]
        container = {"image": SQLITE_IMAGE, "command": command, "volumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in self.claims]}
        pod = sites.template(self.claim, [], container, volumes=[{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in self.claims])
        claim = {"accessModes": ["ReadWriteOnce"], "storageClassName": "snapshots", "resources": {"requests": {"storage": "32Mi"}}}
        service = {"type": "NodePort", "selector": {"app": self.claim}, "ports": [{"port": self.port, "nodePort": self.port}]}
        return ("".join(manifest("v1", "PersistentVolumeClaim", name, spec=claim) for name in self.claims)
                + sites.workload("StatefulSet", pod) + manifest("v1", "Service", self.claim, spec=service))

    def query(self, sql: str, seconds: float = 60) -> list[str]:
        with socket.create_connection((self.first.address, self.port), timeout=1) as connection, connection.makefile() as replies:
            connection.settimeout(seconds)
            connection.sendall(f"{sql};\n.print done\n".encode())
            connection.shutdown(socket.SHUT_WR)
            lines = replies.read().splitlines()
        if lines[-1:] != ["done"]:
            raise Failure(f"the SQLite of {self.claim} has failed, after printing {lines[-3:]}")
        return lines[:-1]

    def check_files(self) -> None:
        if (result := self.query("pragma integrity_check")) != ["ok"]:
            raise Failure(f"the SQLite of {self.claim} is damaged: {result}")
