#!/usr/bin/env python3
"""An aggregated API server, an adapter of metrics and a validating webhook, on port 8443.

usage: extension_server.py FOLDER, which has server.pem (certificate and key) and front-proxy-ca.crt.
"""

import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

RESOURCES: dict[str, dict[str, Any]] = {
    "toys.example.com": {"name": "tops", "kind": "Top", "namespaced": True},
    "external.metrics.k8s.io": {"name": "waiting", "kind": "ExternalMetricValueList", "namespaced": True},
    "metrics.k8s.io": {"name": "nodes", "kind": "NodeMetrics", "namespaced": False},
}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def answer(self, body: dict[str, Any], status: int = 200) -> None:
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        verdict = {"uid": review["request"]["uid"], "allowed": False, "status": {"message": "refused by the Pod"}}
        self.answer({"apiVersion": review["apiVersion"], "kind": "AdmissionReview", "response": verdict})

    def do_GET(self) -> None:
        group, version, *rest = self.path.partition("?")[0].split("/")[2:] + [""]
        if not self.connection.getpeercert():
            self.answer({}, 401)
        elif group not in RESOURCES:
            self.answer({}, 404)
        elif not rest[0]:
            resource = {**RESOURCES[group], "verbs": ["get", "list", "watch"]}
            self.answer({"kind": "APIResourceList", "groupVersion": f"{group}/{version}", "resources": [resource]})
        elif self.headers["Upgrade"]:
            self.echo()
        elif "watch=" in self.path:
            self.watch()
        else:
            users = [value for name, value in self.headers.items() if name.lower() in ("x-remote-user", "x-remote-group")]
            self.answer({"users": users, "from": self.client_address[1], "items": [{"value": "30"}]})

    def echo(self) -> None:
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
        self.wfile.flush()
        self.wfile.write(self.rfile.readline().upper())
        self.close_connection = True

    def watch(self) -> None:
        """Sends one event, and stays open until the client leaves."""
        event = b'{"type":"ADDED"}\n'
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n" % (len(event), event))
        self.wfile.flush()
        self.rfile.read(1)
        print("the watch has ended", flush=True)
        self.close_connection = True


def main() -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{sys.argv[1]}/server.pem")
    tls.load_verify_locations(f"{sys.argv[1]}/front-proxy-ca.crt")
    tls.verify_mode = ssl.CERT_OPTIONAL
    server = ThreadingHTTPServer(("", 8443), Handler, bind_and_activate=False)
    server.socket.bind(server.server_address)  # server_bind() would look up the host's name
    server.server_activate()
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.serve_forever()


if __name__ == "__main__":
    main()
