"""Checks the counts for each protocol's most used client libraries. libraries/run installs them, and starts this program.

A client gets the library, the host, the port, the password, and a key, statement or path. It prints the outcome of each of five calls.
"""
import os
import pathlib
import subprocess

import cases
from lab import FAILURES, NODE, Pod, Tap, sh, until

INSTALLED, SOURCES = os.environ["LIBRARIES"], pathlib.Path(__file__).parent / "libraries"
PYTHON = [f"{INSTALLED}/bin/python", SOURCES / "client.py"]
NODEJS = ["env", f"NODE_PATH={INSTALLED}/node_modules", "node", SOURCES / "client.cjs"]
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{INSTALLED}/classes:{INSTALLED}/jars/*", "Client"]

# The counter of the failure, or None for calls that succeed, and the client's last three arguments.
REDIS = [(None, 6379, "secret", "jobs"), ("errors", 6381, "", "jobs"), ("denied", 6379, "wrong", "jobs"), ("denied", 6379, "", "jobs")]
POSTGRES = [(None, 5432, "secret", "select 1 + ?"), ("errors", 5432, "secret", "select 1 / (? - 1)"), ("denied", 5432, "wrong", "select ?")]
MYSQL = [(None, 3307, "secret", "select 1 + ?"), ("errors", 3307, "secret", "select exp(9999 + ?)"), ("denied", 3307, "wrong", "select ?")]
HTTP = [(None, 80, "", "/"), ("errors", 80, "", "/503"), ("denied", 80, "", "/403")]
# The errors of gRPC can't be read. cases.py has the resolvers of glibc and BusyBox.
GRPC = [(None, 9000, "", "0")]
DNS = [(None, 53, "", "db.c.example"), ("errors", 53, "", "missing.example")]
CLIENTS: list[tuple[list, dict]] = [
    (REDIS, {"redis-py": PYTHON, "ioredis": NODEJS, "node-redis": NODEJS, "Jedis": JAVA}),
    (POSTGRES, {"psycopg": PYTHON, "node-postgres": NODEJS, "pgJDBC": JAVA}),
    (MYSQL, {"PyMySQL": PYTHON, "mysql2": NODEJS, "Connector/J": JAVA}),
    (HTTP, {"Requests": PYTHON, "fetch": NODEJS, "HttpClient": JAVA}),
    (GRPC, {"grpcio": PYTHON, "grpc-js": NODEJS, "grpc-java": JAVA}),
    (DNS, {"dnspython": PYTHON, "c-ares": NODEJS}),
]
# It reads the server's variables on each new connection, with a query that looks like any other.
OWN_QUERIES = {("Connector/J", "errors"): 5}


def start_servers():
    """Adds a Redis that is full, and a MariaDB that asks for passwords."""
    sh("""redis-server --port 6381 --save '' --protected-mode no --maxmemory 1 >>servers.log &
        printf "%s;\\n" "create database app" "grant all on app.* to app identified by 'secret'" >users.sql
        options="--no-defaults --user=nobody --datadir=$PWD/users --skip-name-resolve --innodb-log-file-size=4M"
        mariadb-install-db $options --skip-test-db >>servers.log
        mariadbd $options --port=3307 --socket=$PWD/users/socket --init-file=$PWD/users.sql >>servers.log 2>&1 &""")
    until(lambda: all(f":{port} " in sh("ss -ltn") for port in (3307, 6379, 6381)) and subprocess.call(["pg_isready", "-qh", NODE]) == 0)


def is_counted_right(tap, library, program, counter, port, *arguments):
    pod = tap.watch(Pod())
    with pod.entered():
        output = subprocess.run([*program, library, NODE, str(port), *arguments], capture_output=True, text=True, timeout=300)
    assert sum(line.startswith("failed: " if counter else "succeeded") for line in output.stdout.splitlines()) == 5, output
    counts = tap.totals[pod.name]

    def has_counts():
        tap.drain()
        return counts.total() > 0

    # A look-up has failed only when the resolver tries no further name.
    until(has_counts)
    failures = sum(counts[name] for name in FAILURES)
    expected = counts["answers"] - OWN_QUERIES.get((library, counter), 0) if counter else 0
    is_right = counts[counter or "answers"] >= 5 and failures == expected and not counts["rejected"]
    print("ok" if is_right else "FAILED", library, counter or "success", arguments, dict(+counts), flush=True)
    return is_right


start_servers()
cases.start_servers()
tap = Tap()
results = [is_counted_right(tap, *client, *case) for inputs, clients in CLIENTS for client in clients.items() for case in inputs]
assert all(results), f"{results.count(False)} of {len(results)} failed"
