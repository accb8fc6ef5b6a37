#!/usr/bin/env python3
"""Creates ConfigMaps one after the other, and repeats a request that fails as clients do.

usage: write_load.py HOST:PORT PKI DIRECTORY

Appends the name of each acknowledged one to DIRECTORY/acknowledged. Ends when DIRECTORY/writes.stop exists, and prints the
longest time that a write took.
"""
import http.client
import json
import pathlib
import ssl
import sys
import time

PATH = "/api/v1/namespaces/default/configmaps"
PATIENCE_SECONDS = 20


def create(connection: http.client.HTTPSConnection, name: str) -> bool:
    body = json.dumps({"metadata": {"name": name, "labels": {"load": "true"}}})
    deadline = time.monotonic() + PATIENCE_SECONDS
    while time.monotonic() < deadline:
        try:
            connection.request("POST", PATH, body, {"Content-Type": "application/json"})
            answer = connection.getresponse()
            answer.read()
            if answer.status in (201, 409):  # 409: an earlier attempt has succeeded
                return True
            if answer.status < 500 and answer.status != 429:
                return False
        except (OSError, http.client.HTTPException):
            connection.close()
        time.sleep(0.02)
    return False


def main() -> None:
    server, pki, directory = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
    context = ssl.create_default_context(cafile=f"{pki}/ca.crt")
    context.load_cert_chain(f"{pki}/admin.crt", f"{pki}/admin.key")
    connection = http.client.HTTPSConnection(server, timeout=0.5, context=context)
    written, failed, longest = 0, 0, 0.0
    with open(directory / "acknowledged", "a", buffering=1) as acknowledged:
        while directory.exists() and not (directory / "writes.stop").exists():
            name, began = f"load-{time.time_ns()}", time.monotonic()
            if create(connection, name):
                written += 1
                print(name, file=acknowledged)
            else:
                failed += 1
            longest = max(longest, time.monotonic() - began)
            time.sleep(0.01)
    print(f"{written} written, {failed} failed, the longest took {longest:.2f} s")


if __name__ == "__main__":
    main()
