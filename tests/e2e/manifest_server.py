#!/usr/bin/env python3
"""Serves a manifest, redirects and bad answers on the loopback address. Prints its ports for HTTP and HTTPS.

usage: manifest_server.py CERTIFICATE KEY
"""
import contextlib
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

MANIFEST = b"{apiVersion: v1, kind: ConfigMap, metadata: {name: fetched}}\n"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        path = self.path.partition("?")[0]
        redirects = {"/moved": "app.yaml", "/loop": "/loop", "/plain": f"http://127.0.0.1:{plain.server_port}/app.yaml", "/file": "file:///app.yaml"}
        bodies = {"/app.yaml": MANIFEST, "/cut": MANIFEST, "/page": b"\n<!DOCTYPE html>", "/endless": b""}
        self.send_response(302 if path in redirects else 200 if path in bodies else 404)
        if path in redirects:
            self.send_header("Location", redirects[path])
        body = bodies.get(path, b"")
        if path != "/endless":
            self.send_header("Content-Length", str(len(body) + (path == "/cut")))
        self.end_headers()
        self.wfile.write(body)
        with contextlib.suppress(OSError):
            while path == "/endless":
                self.wfile.write(b"#" * 65536)


plain, secure = (ThreadingHTTPServer(("127.0.0.1", 0), Handler) for _ in range(2))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[1], sys.argv[2])
secure.socket = context.wrap_socket(secure.socket, server_side=True)
threading.Thread(target=plain.serve_forever, daemon=True).start()
print("ports", plain.server_port, secure.server_port, flush=True)
secure.serve_forever()
