"""A real ntfy and a real mail server in the run's own network, and their readers."""

import contextlib
import email
import email.policy
import functools
import http.client
import json
import os
import socket
import stat
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from ..cluster import Cluster
from ..commands import Failure, run, within
from ..images import Image, build
from ..registries import Debian
from .scores import Journal, Post

ADDRESS, NTFY_PORT, MAIL_PORT = "192.0.2.20", 2586, 587
# Exim runs in a root folder of its own, so the machine gets no mail server.
EXIM = Image("exim", "4.98", [Debian("trixie", "exim4-daemon-light=4.98*")], "exim4",
             "echo Debian-exim:x:101:101::/var/spool/exim4:/bin/false >>/etc/passwd; echo Debian-exim:x:101: >>/etc/group")


def prepare_exim(root: Path) -> None:
    run("tar", "-x", "-C", root, "--numeric-owner", "-f", build(EXIM))
    os.mknod(root / "dev/null", stat.S_IFCHR, os.makedev(1, 3))
    settings = root / "etc/exim4"
    for folder in (settings, root / "var/spool/exim4"):
        folder.mkdir(exist_ok=True)
    (settings / "exim4.conf").write_text(f"ADDRESS = {ADDRESS}\n" + Path(__file__).with_name("exim.conf").read_text())
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=mail.test", "-addext", f"subjectAltName=IP:{ADDRESS}",
        "-keyout", "tls.key", "-out", "tls.crt", cwd=settings)
    run("chroot", root, "sh", "-ec", "chmod 755 /; chmod 666 /dev/null; chown Debian-exim: /var/spool/exim4 /etc/exim4/tls.key")


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((ADDRESS, port)) == 0


def read_ntfy(journal: Journal) -> None:
    connection = http.client.HTTPConnection(ADDRESS, NTFY_PORT)
    connection.request("GET", "/alerts/json?since=all")
    # The stream breaks when the server ends.
    with contextlib.suppress(OSError, http.client.HTTPException):
        for event in map(json.loads, connection.getresponse()):
            if event["event"] == "message":
                journal.add(Post("ntfy", time.time(), event.get("title", ""), event["message"]))


def read_mail(journal: Journal, mailbox: Path) -> None:
    while True:
        for file in sorted(mailbox.glob("new/*"), key=os.path.getmtime):
            mail = email.message_from_bytes(file.read_bytes(), policy=email.policy.default)
            journal.add(Post("mail", file.stat().st_mtime, str(mail["Subject"]), mail.get_content().strip()))
            file.unlink()
        time.sleep(0.5)


@contextlib.contextmanager
def running_targets(journal: Journal) -> Iterator[Path]:
    """Adds each message that arrives to the journal. Yields the mail server's certificate."""
    run("ip", "address", "add", f"{ADDRESS}/32", "dev", "outside")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as servers:
        root = Path(folder)
        prepare_exim(root)
        ntfy = ["ntfy", "serve", "--listen-http", f"{ADDRESS}:{NTFY_PORT}", "--visitor-request-limit-burst", "100000"]
        for port, command in ((NTFY_PORT, ntfy), (MAIL_PORT, ["chroot", folder, "exim4", "-bdf"])):
            server = servers.enter_context(subprocess.Popen(command, stdin=subprocess.DEVNULL, env={**os.environ, "NTFY_LOG_LEVEL": "warn"}))
            servers.callback(server.terminate)
            if not within(30, functools.partial(listens, port)):
                raise Failure(f"{' '.join(command)} doesn't start")
        threading.Thread(target=read_ntfy, args=(journal,), daemon=True).start()
        threading.Thread(target=read_mail, args=(journal, root / "data/mail"), daemon=True).start()
        yield root / "etc/exim4/tls.crt"


def subscribe(cluster: Cluster, journal: Journal, certificate: Path) -> None:
    """Creates both Subscriptions with their default options. Raises Failure unless both samples arrive."""
    started = time.time()
    mail = f"smtp://kubus:correct-horse@{ADDRESS}?from=kubus@mail.test&to=ann@mail.test"
    cluster.kubus("subscribe", "problems", "-A", "--ntfy", f"http://{ADDRESS}:{NTFY_PORT}/alerts", "--test")
    cluster.kubus("subscribe", "problems", "-A", "--email", mail, "--ca-file", certificate, "--test")
    if not within(30, lambda: len({post.target for post in journal.posts if post.time > started}) == 2):
        raise Failure("a sample was accepted, but didn't arrive")
