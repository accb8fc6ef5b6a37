#!/usr/bin/env python3
"""Passes HTTP requests on to a server on loopback, like an object store with a cap on downloads.

usage: capped_proxy.py PORT SERVER_PORT FILE    While FILE exists, a GET whose path contains the file's text is refused.
"""
import contextlib
import http.client
import http.server
import sys
from pathlib import Path


def is_capped(path: str) -> bool:
    with contextlib.suppress(FileNotFoundError):
        return Path(sys.argv[3]).read_text().strip() in path
    return False


class Proxy(http.server.BaseHTTPRequestHandler):
    def forward(self) -> None:
        if self.command == "GET" and is_capped(self.path):
            self.send_error(403, "over the daily cap")
            return
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int(sys.argv[2]))) as server:
            server.request(self.command, self.path, body, dict(self.headers))
            answer = server.getresponse()
            self.send_response_only(answer.status)
            for name, value in answer.getheaders():
                if name.lower() != "transfer-encoding":
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(answer.read())


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


if __name__ == "__main__":
    for method in "GET", "HEAD", "PUT", "DELETE", "MKCOL", "MOVE", "PROPFIND", "PROPPATCH":
        setattr(Proxy, f"do_{method}", Proxy.forward)
    Server(("127.0.0.1", int(sys.argv[1])), Proxy).serve_forever()
