"""A chat and a monitor of heartbeats at the switch, which outlive all machines."""
import http.server
import json

from lab import SWITCH, Lab
from verdict import Line

PORT = 9000
CHAT, MONITOR = f"http://{SWITCH}:{PORT}/chat", f"http://{SWITCH}:{PORT}/heartbeat"


class Receiver(http.server.ThreadingHTTPServer):
    def __init__(self, lab: Lab):
        super().__init__((SWITCH, PORT), Handler, bind_and_activate=False)
        self.socket.bind(self.server_address)  # server_bind() would look up a name
        self.server_activate()
        self.lab = lab
        self.lines: list[Line] = []
        self.heartbeats: list[float] = []


class Handler(http.server.BaseHTTPRequestHandler):
    server: Receiver

    def do_GET(self) -> None:
        self.server.heartbeats.append(self.server.lab.elapsed())
        self.accept()

    def do_POST(self) -> None:
        for text in json.loads(self.rfile.read(int(self.headers["Content-Length"])))["text"].splitlines():
            self.server.lab.note(f"the chat gets: {text}")
            self.server.lines.append(Line(self.server.lab.elapsed(), text))
        self.accept()

    def accept(self) -> None:
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass
