#!/usr/bin/env python3
"""false_kubelet.py ADDRESS PEM: answers badly on the kubelet's port, and prints the requests. Reads PEM for each connection."""
import contextlib
import socket
import ssl
import sys
import threading


def serve(connection: socket.socket) -> None:
    with contextlib.suppress(OSError), connection:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(sys.argv[2])
        with context.wrap_socket(connection, server_side=True) as tls:
            request = tls.recv(65536).decode()
            print(request, flush=True)
            if request.startswith("GET /containerLogs/"):
                tls.sendall(b"HTTP/1.1 307 Moved\r\nLocation: /elsewhere\r\nContent-Length: 0\r\n\r\n")
            if request.startswith("GET /stats/"):
                tls.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
                while True:
                    tls.sendall(b" " * 65536)
            tls.recv(1)  # other requests hang


with socket.create_server((sys.argv[1], 10250)) as server:
    while True:
        threading.Thread(target=serve, args=(server.accept()[0],), daemon=True).start()
