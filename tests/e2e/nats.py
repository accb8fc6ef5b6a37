"""A client of the bus in NATS' text protocol, for tests of the server's permissions.

usage: nats.py CREDENTIALS [SUBJECT…]     subscribes, prints "ready", then a line for each message:
           "message SUBJECT BYTES" or "error TEXT"; prints "closed" when the server closes the connection
       nats.py CREDENTIALS --publish SUBJECT TEXT   publishes once, and prints the same until the server has processed it
       nats.py CREDENTIALS --try SUBJECT            the same for a subscription
       nats.py CREDENTIALS --request SUBJECT TEXT   prints the answer
"""
import json
import socket
import ssl
import sys
from urllib.parse import urlparse


def connect(credentials, then):
    """Sends everything at once, because the server may refuse the connection before it has read all."""
    server = urlparse(credentials["servers"][0])
    connection = socket.create_connection((server.hostname, server.port))
    while connection.recv(1) != b"\n":
        pass  # the server's description
    if server.scheme == "tls":
        context = ssl.create_default_context(cafile=credentials["ca"])
        connection = context.wrap_socket(connection, server_hostname=server.hostname)
    reader = connection.makefile("rb")
    options = {"user": credentials["user"], "pass": credentials["password"], "verbose": False}
    connection.sendall(b"CONNECT " + json.dumps(options).encode() + b"\r\n" + then + b"PING\r\n")
    return connection, reader


def main():
    once = sys.argv[2:3] in (["--publish"], ["--try"])
    asks = sys.argv[2:3] == ["--request"]
    if sys.argv[2:3] == ["--try"]:
        then = f"SUB {sys.argv[3]} 1\r\n".encode()
    elif once or asks:
        body = sys.argv[4].encode()
        head = f"SUB _INBOX.answer 1\r\nPUB {sys.argv[3]} _INBOX.answer" if asks else f"PUB {sys.argv[3]}"
        then = f"{head} {len(body)}\r\n".encode() + body + b"\r\n"
    else:
        then = "".join(f"SUB {subject} {number}\r\n" for number, subject in enumerate(sys.argv[2:], 1)).encode()
    connection, reader = connect(json.load(open(sys.argv[1], encoding="utf-8")), then)
    connection.settimeout(5 if asks else None)
    while line := reader.readline():
        word, _, rest = line.decode().strip().partition(" ")
        if word == "PING":
            connection.sendall(b"PONG\r\n")
        elif word == "PONG":
            print("ready", flush=True)
            if once:
                return
        elif word == "MSG":
            parts = rest.split(" ")
            payload = reader.read(int(parts[-1]) + 2)
            if asks:
                print(payload.decode())
                return
            print("message", parts[0], parts[-1], flush=True)
        elif word == "-ERR":
            print("error", rest, flush=True)
    print("closed", flush=True)


main()
