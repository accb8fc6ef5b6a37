#!/usr/bin/env python3
"""Subscribes to a subject on several connections, prints "subscribed", and then reads nothing until it is ended.

usage: stalled_subscriber.py CREDENTIALS HOST:PORT SUBJECT CONNECTIONS [CA-FILE]
"""
import json
import pathlib
import signal
import socket
import ssl
import sys


def subscribe(credentials: dict[str, str], server: str, subject: str, ca_file: str | None) -> socket.socket:
    host, port = server.split(":")
    connection = socket.create_connection((host, int(port)), timeout=20)
    connection.makefile("rb").readline()  # INFO
    if ca_file:
        connection = ssl.create_default_context(cafile=ca_file).wrap_socket(connection, server_hostname=host)
    login = json.dumps({"user": credentials["user"], "pass": credentials["password"], "verbose": False})
    connection.sendall(f"CONNECT {login}\r\nSUB {subject} 1\r\nPING\r\n".encode())
    answer = connection.makefile("rb").readline()
    if answer != b"PONG\r\n":
        sys.exit(f"the server answered {answer!r}")
    return connection


def main() -> None:
    credentials = json.loads(pathlib.Path(sys.argv[1]).read_text())
    ca_file = sys.argv[5] if len(sys.argv) > 5 else None
    connections = [subscribe(credentials, sys.argv[2], sys.argv[3], ca_file) for _ in range(int(sys.argv[4]))]
    print(len(connections), "subscribed", flush=True)
    signal.pause()


if __name__ == "__main__":
    main()
