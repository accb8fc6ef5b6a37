"""A page of notes that everybody can read and add to. PGHOST, PGUSER and PGPASSWORD name its PostgreSQL."""

import functools
import html
import signal
import threading
import time
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs

import psycopg2

TITLE = "Notes"
MAX_FORM_BYTES = 4096
PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>{title}</title>
<h1>{title}</h1>
<form method="post"><input name="text" aria-label="Note" required> <button>Add</button></form>
<ul>{items}</ul>
</html>
"""


@functools.cache
def database() -> psycopg2.extensions.connection:
    connection = psycopg2.connect(connect_timeout=5)
    connection.autocommit = True
    return connection


def query(statement: str, *values: str) -> list[str]:
    """Returns the first column. Connects again if the database has closed the connection."""
    if database().closed:
        database.cache_clear()
    with database().cursor() as cursor:
        cursor.execute(statement, values)
        return [row[0] for row in cursor] if cursor.description else []


class Handler(BaseHTTPRequestHandler):
    timeout = 5

    def do_GET(self) -> None:
        try:
            notes = query("SELECT text FROM notes ORDER BY id DESC LIMIT 100")
        except psycopg2.Error as error:
            self.log_error("%s", error)
            self.send_error(HTTPStatus.INTERNAL_SERVER_ERROR)
            return
        page = PAGE.format(title=TITLE, items="".join(f"<li>{html.escape(note)}</li>" for note in notes)).encode()
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", "text/html")
        self.send_header("Content-Length", str(len(page)))
        self.end_headers()
        self.wfile.write(page)

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > MAX_FORM_BYTES:
            self.send_error(HTTPStatus.BAD_REQUEST, f"A form has up to {MAX_FORM_BYTES} bytes")
            return
        for text in parse_qs(self.rfile.read(int(length)).decode(errors="replace")).get("text", []):
            query("INSERT INTO notes (text) VALUES (%s)", text.replace("\0", ""))
        self.send_response(HTTPStatus.SEE_OTHER)
        self.send_header("Location", "/")
        self.end_headers()


class Server(ThreadingHTTPServer):
    daemon_threads = False  # requests in progress finish before the program ends
    request_queue_size = 128


def create_table() -> None:
    """Waits for the database, which may be starting at the same time."""
    while True:
        try:
            query("CREATE TABLE IF NOT EXISTS notes (id serial PRIMARY KEY, text text NOT NULL)")
            return
        except psycopg2.OperationalError as error:
            print(error, flush=True)
            time.sleep(1)


def main() -> None:
    create_table()
    with Server(("", 8000), Handler) as server:
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
        server.serve_forever()


if __name__ == "__main__":
    main()
