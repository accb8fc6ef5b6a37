"""Runs the outside systems of alerts.sh: aiosmtpd, and a web server that accepts nearly everything.

usage: alerts_servers.py ADDRESS DIR USER PASSWORD     DIR/tls.pem has a key and a certificate
Port 465 has TLS, 587 STARTTLS and 25 neither. E-mails go to DIR/mail, and requests to port 8000 to DIR/<first word of the path>.
The mail server also lists GSSAPI and CRAM-MD5, which fail, and omits PLAIN while DIR/no-plain exists.
It defers late@ while DIR/defer exists, and refuses gone@ and the word casino.
/moved redirects to a page, and /unknown answers like healthchecks.io for an unknown check.
"""

import email.policy
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

address, folder = sys.argv[1], Path(sys.argv[2])


def record(name, line):
    with (folder / name).open("a", encoding="utf-8") as out:
        out.write(line + "\n")


class Mailbox:
    async def auth_GSSAPI(self, _server, _arguments):
        return AuthResult(success=False, handled=False)

    auth_CRAM__MD5 = auth_GSSAPI

    async def handle_EHLO(self, _server, session, _envelope, name, lines):
        session.host_name = name
        return [line.replace(" PLAIN", "") for line in lines] if (folder / "no-plain").exists() else lines

    async def handle_RCPT(self, _server, _session, envelope, mailbox, _options):
        if mailbox.startswith("gone@"):
            return "550 no such user"
        if mailbox.startswith("late@") and (folder / "defer").exists():
            return "450-greylisted\r\n450 try again later"
        envelope.rcpt_tos.append(mailbox)
        return "250 accepted"

    async def handle_DATA(self, _server, session, envelope):
        if not session.authenticated:
            return "530 log in first"
        mail = email.message_from_bytes(envelope.content, policy=email.policy.strict)
        if "casino" in mail.get_content():
            return "554 spam"
        record("mail", f"to={','.join(envelope.rcpt_tos)} subject={mail['Subject']} | {' '.join(mail.get_content().split())}")
        return "250 accepted"


def log_in(*arguments):
    return AuthResult(success=[word.decode() for word in arguments[-1]] == sys.argv[3:], handled=False)


class Web(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        record(self.path.split("/")[1], f"{self.command} {self.path} key={self.headers['X-Api-Key']} {body}")
        self.send_response(302 if self.path == "/moved" else 200)
        self.send_header("Location", "/login")
        self.end_headers()
        self.wfile.write({"/login": b"<!DOCTYPE html>", "/unknown": b"OK (not found)"}.get(self.path, b""))

    def do_GET(self):
        self.do_POST()


tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(folder / "tls.pem")
for port, from_start, on_request in ((465, tls, None), (587, None, tls), (25, None, None)):
    Controller(Mailbox(), address, port, server_hostname="mail", authenticator=log_in, auth_require_tls=False,
               ssl_context=from_start, tls_context=on_request).start()
ThreadingHTTPServer((address, 8000), Web).serve_forever()
