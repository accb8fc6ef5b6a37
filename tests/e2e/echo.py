"""Answers "NAME PORT" to HTTP requests and datagrams. usage: echo.py NAME PORT…"""
import http.server
import socket
import socketserver
import sys
import threading

name, ports = sys.argv[1], [int(p) for p in sys.argv[2:]]


# HTTPServer would first look up its own name, which takes long if the machine's name server is out of reach.
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"{name} {self.server.server_address[1]}\n".encode())

    def log_message(self, *_):
        pass


def datagrams(port):
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.bind(("", port))
    while True:
        _, client = s.recvfrom(100)
        s.sendto(f"{name} {port} udp\n".encode(), client)


for port in ports:
    threading.Thread(target=Server(("", port), Handler).serve_forever).start()
    threading.Thread(target=datagrams, args=(port,)).start()
