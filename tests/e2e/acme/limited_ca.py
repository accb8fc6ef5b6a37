#!/usr/bin/env python3
"""A CA that refuses every account for its rate limit, which Pebble can't do. Prints a line for each refusal.

usage: limited_ca.py ADDRESS PORT CERTIFICATE KEY
"""

import http.server
import json
import ssl
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status: int, body: dict[str, object]) -> None:
        self.send_response(status)
        self.send_header("Replay-Nonce", "bm9uY2U")
        self.send_header("Retry-After", "7200")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(json.dumps(body).encode())

    def do_GET(self) -> None:
        self.answer(
            200,
            {
                name: f"https://{self.headers['Host']}/{name}"
                for name in ("newNonce", "newAccount", "newOrder")
            },
        )

    do_HEAD = do_GET

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        print("refused", flush=True)
        self.answer(
            429,
            {
                "type": "urn:ietf:params:acme:error:rateLimited",
                "status": 429,
                "detail": "too many accounts",
            },
        )


server = http.server.HTTPServer((sys.argv[1], int(sys.argv[2])), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[3], sys.argv[4])
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
