#!/usr/bin/env python3
"""Asks URLs in turn, each time by a new connection and without repeating a request, until the file STOP exists.

Prints how many requests succeeded and how many failed. The files of the CA and of the token are read again for each request.
"""
import argparse
import functools
import itertools
import pathlib
import ssl
import time
import urllib.request

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("stop", type=pathlib.Path)
parser.add_argument("urls", nargs="+")
parser.add_argument("--ca", type=pathlib.Path)
parser.add_argument("--token", type=pathlib.Path)
parser.add_argument("--client", help="the files CLIENT.crt and CLIENT.key")
parser.add_argument("--post", help="a JSON body")
parser.add_argument("--progress", type=pathlib.Path, help="a file that gets a line for each answer")
options = parser.parse_args()


@functools.cache
def opener(authorities: str) -> urllib.request.OpenerDirector:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if authorities:
        context.load_verify_locations(cadata=authorities)
    if options.client:
        context.load_cert_chain(f"{options.client}.crt", f"{options.client}.key")
    return urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))


def ask(url: str) -> None:
    headers = {"Content-Type": "application/json"}
    if options.token:
        headers["Authorization"] = "Bearer " + options.token.read_text().strip()
    request = urllib.request.Request(url, options.post.encode() if options.post else None, headers)
    with opener(options.ca.read_text() if options.ca else "").open(request, timeout=30) as answer:
        answer.read()


def main() -> None:
    answered = 0
    failures: list[str] = []
    for url in itertools.cycle(options.urls):
        if options.stop.exists() or not options.stop.parent.exists():
            break
        try:
            ask(url)
            answered += 1
        except OSError as error:
            failures.append(f"{time.strftime('%T')} {url}: {error}")
        if options.progress:
            with options.progress.open("a") as progress:
                print(file=progress)
        time.sleep(0.03)
    print(f"{answered} answered, {len(failures)} failed", *failures[:3], flush=True)


if __name__ == "__main__":
    main()
