#!/usr/bin/env python3
"""An HTTP proxy on port 3128 that wants the login me:p@ss, and a webhook on ports 8000 and, with TLS, 8443. Both print a line for each request.

usage: proxy_and_receiver.py PROXY_ADDRESS RECEIVER_ADDRESS CERTIFICATE KEY
"""
import base64
import http.server
import select
import socket
import ssl
import sys
import threading

LOGIN = "Basic " + base64.b64encode(b"me:p@ss").decode()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status: int, location: str = "") -> None:
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *args: object) -> None:
        pass


class Proxy(Handler):
    def do_CONNECT(self) -> None:
        print("CONNECT", self.path, flush=True)
        self.close_connection = True
        if self.headers["Proxy-Authorization"] != LOGIN:
            return self.answer(407)
        host, port = self.path.rsplit(":", 1)
        try:
            server = socket.create_connection((host, int(port)))
        except OSError:
            return self.answer(502)
        self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
        other = {server: self.connection, self.connection: server}
        with server:
            while True:
                for readable in select.select(list(other), [], [])[0]:
                    if not (data := readable.recv(1 << 16)):
                        return None
                    other[readable].sendall(data)


class Receiver(Handler):
    def do_POST(self) -> None:
        """Redirects /to/URL to that URL."""
        self.rfile.read(int(self.headers["Content-Length"]))
        print("POST", self.headers["Host"] + self.path, "login:", self.headers["Proxy-Authorization"], flush=True)
        if self.path.startswith("/to/"):
            self.answer(307, self.path.removeprefix("/to/"))
        else:
            self.answer(200)


def main(proxy_address: str, receiver_address: str, certificate: str, key: str) -> None:
    plain, secure = (http.server.ThreadingHTTPServer((receiver_address, port), Receiver) for port in (8000, 8443))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    secure.socket = tls.wrap_socket(secure.socket, server_side=True)
    proxy = http.server.ThreadingHTTPServer((proxy_address, 3128), Proxy)
    for server in (plain, secure):
        threading.Thread(target=server.serve_forever, daemon=True).start()
    print("ready", flush=True)
    proxy.serve_forever()


main(*sys.argv[1:])
