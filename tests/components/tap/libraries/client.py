"""Makes five calls with one library, each on a new connection. The arguments are in libraries.py."""
import contextlib
import sys

import dns.resolver  # type: ignore
import grpc  # type: ignore
import psycopg
import pymysql  # type: ignore
import redis
import requests  # type: ignore

library, host, port, password, text = sys.argv[1:]


def call_redis():
    with redis.Redis(host, int(port), password=password or None) as client:
        client.pipeline().lpush(text, 1).execute()


def call_sql(connection):
    with contextlib.closing(connection):
        if library == "PyMySQL":
            connection.begin()
        try:
            connection.cursor().execute(text.replace("?", "%s"), [1])
            connection.commit()
        except Exception:
            connection.rollback()
            raise


def call_grpc():
    with grpc.insecure_channel(f"{host}:{port}") as channel:
        channel.unary_unary("/s/m")(text.encode(), timeout=30)


CALLS = {
    "redis-py": call_redis,
    "psycopg": lambda: call_sql(psycopg.connect(host=host, port=port, user="app", password=password, dbname="postgres", sslmode="disable")),
    "PyMySQL": lambda: call_sql(pymysql.connect(host=host, port=int(port), user="app", password=password, database="app")),
    "Requests": lambda: requests.get(f"http://{host}:{port}{text}", timeout=30).raise_for_status(),
    "grpcio": call_grpc,
    "dnspython": lambda: dns.resolver.resolve_at(host, text),
}
for _ in range(5):
    try:
        CALLS[library]()
        print("succeeded")
    except Exception as error:
        print("failed:", error)
