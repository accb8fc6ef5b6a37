"""The vote's web page: takes votes into Redis, and shows the results from PostgreSQL."""

import html
import json
import os
import signal
import threading
import uuid
from http.cookies import SimpleCookie
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

import psycopg2
import redis

OPTIONS = os.environ.get("OPTIONS", "Tea,Coffee").split(",")
QUEUE = redis.Redis(host="redis", socket_timeout=5)
PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>Vote</title>
<style>
  body { font: 1.2rem sans-serif; max-width: 30rem; margin: 3rem auto; }
  button { font: inherit; margin: 0.3rem; padding: 0.6rem 1.2rem; }
</style>
<h1>Vote</h1>
<form method="post">BUTTONS</form>
<p>RESULTS</p>
<small>served by HOST</small>
</html>
"""


def results() -> dict[str, int]:
    """The votes for each option."""
    with psycopg2.connect(host="postgres", user="vote", dbname="postgres", connect_timeout=5) as db:
        with db.cursor() as cursor:
            cursor.execute("SELECT choice, count(*) FROM votes GROUP BY choice")
            counted = dict(cursor.fetchall())
    return {option: counted.get(option, 0) for option in OPTIONS}


def page(counts: dict[str, int]) -> str:
    """The page with its buttons and results."""
    buttons = "".join(
        f'<button name="choice" value="{html.escape(o)}">{html.escape(o)}</button>' for o in OPTIONS
    )
    shown = ", ".join(f"{html.escape(option)}: {count}" for option, count in counts.items())
    host = html.escape(os.environ.get("HOSTNAME", ""))
    return PAGE.replace("BUTTONS", buttons).replace("RESULTS", shown).replace("HOST", host)


class Vote(BaseHTTPRequestHandler):
    """GET / is the page, GET /results the same as JSON, POST / a vote."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        if self.path == "/alive":
            return self.answer(200, "text/plain", "yes\n")
        if self.path not in ("/", "/results"):
            return self.answer(404, "text/plain", "not found\n")
        try:
            counts = results()
        except psycopg2.Error as error:
            return self.answer(503, "text/plain", f"the database doesn't answer: {error}\n")
        if self.path == "/results":
            return self.answer(200, "application/json", json.dumps(counts) + "\n")
        return self.answer(200, "text/html; charset=utf-8", page(counts))

    def do_POST(self) -> None:
        size = min(int(self.headers.get("Content-Length") or 0), 10_000)
        choice = parse_qs(self.rfile.read(size).decode(errors="replace")).get("choice", [""])[0]
        if choice not in OPTIONS:
            return self.answer(400, "text/plain", f"choose one of {', '.join(OPTIONS)}\n")
        cookies = SimpleCookie(self.headers.get("Cookie"))
        cookie = cookies.get("voter")
        voter = cookie.value if cookie else str(uuid.uuid4())
        try:
            QUEUE.rpush("votes", json.dumps({"voter": voter, "choice": choice}))
        except redis.RedisError as error:
            return self.answer(503, "text/plain", f"the queue doesn't answer: {error}\n")
        return self.answer(303, "text/plain", "thanks\n", {"Location": "/", "Set-Cookie": f"voter={voter}"})

    def answer(self, code: int, kind: str, text: str, headers: dict[str, str] | None = None) -> None:
        """Sends a whole response."""
        body = text.encode()
        self.send_response(code)
        for name, value in {"Content-Type": kind, "Content-Length": str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


class Server(ThreadingHTTPServer):
    request_queue_size = 128  # connections that wait for their thread


if __name__ == "__main__":
    # Answers for a while longer: requests are under way, and some clients still have this address.
    signal.signal(signal.SIGTERM, lambda *_: threading.Timer(5, os._exit, [0]).start())
    Server(("", 8080), Vote).serve_forever()
