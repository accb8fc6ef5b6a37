"""What a reader of the guides has: empty machines, a removable disk, storage for backups and an internet, all within the test's network."""
import contextlib
import os
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading
import tomllib
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from lab import Failure, Lab, Machine, host, wait_for

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
WHEELS = ROOT / "build/guides/wheels"
LIBRARY = Path("bus/clients/python")
PYTHON = "python" + (ROOT / ".python-version").read_text().strip()


class World(Lab):
    """Without an archive, `install` gives a machine the build's programs."""
    command_seconds = 600

    def __init__(self, work: Path, programs: Path, archive: Path | None, transcript: Path):
        super().__init__(work, programs, 0, transcript)
        self.archive = archive
        self.named: dict[str, Machine] = {}
        for folder in ("stick", "tools", "nas/offsite", "build", "python"):
            (work / folder).mkdir()
        # A machine's own folders may cover the checkout, and this Python.
        host("mount", "--bind", programs.parent, work / "build")
        host("mount", "--bind", "-o", "ro", sys.base_prefix, work / "python")
        (work / "tools" / PYTHON).symlink_to(work / "python/bin" / PYTHON)
        shutil.copytree(ROOT / "compose/examples", work / "examples", ignore=shutil.ignore_patterns("node_modules"))
        for tool in ("helm",) if archive else ("helm", "kubectl"):
            shutil.copy(shutil.which(tool) or tool, work / "tools")
        if archive:
            shutil.copy(archive, work)
        (work / "hosts").write_text("127.0.0.1 localhost\n")
        (work / "trusted.crt").touch()
        host("mount", "--bind", work / "hosts", "/etc/hosts")

    def variables(self) -> dict[str, object]:
        return {"PATH": f"/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:{self.work}/tools", "HOME": "/root", "LANG": "C.UTF-8"}

    def machine(self, name: str = "") -> Machine:
        """Adds an empty machine, which pages know by that name or by its host name."""
        machine = self.new_machine()
        self.named[name or machine.name] = machine
        self.mount_disk(machine)
        if self.archive:
            sh(machine, f"ln -s {self.work / self.archive.name} .")
        return machine

    def mount_disk(self, machine: Machine) -> None:
        machine.run("bash", HERE / "mount-disk", self.work, quiet=True)

    def install(self, machine: Machine) -> Machine:
        sh(machine, f"sh {self.archive.name}" if self.archive else
           f"mkdir /opt/kubus; ln -s {self.work}/{{build/images,examples}} /opt/kubus; ln -s {self.work}/build/bin/kubus /usr/local/bin")
        return machine

    def offer_library(self, machine: Machine) -> None:
        """Puts the Python library's part of a checkout into the home folder, and lets pip find what download_wheels() has fetched."""
        shutil.copytree(ROOT / LIBRARY, machine.disk / "root/kubus" / LIBRARY)
        shutil.copytree(WHEELS, machine.disk / "opt/wheels")
        sh(machine, "cat >/etc/pip.conf", "[global]\nno-index = true\nfind-links = /opt/wheels\n")

    def start_internet(self, images: Path) -> None:
        host(HERE / "internet", self.work, images)

    def start_targets(self) -> Path:
        """Starts ntfy, a mail server and a web server, which end with the lab. Returns the folder with what the last two receive."""
        router, got = "10.77.0.254", self.work / "targets"
        got.mkdir()
        with (self.work / "hosts").open("a") as hosts:
            print(router, *(f"{name}.example.com" for name in ("ntfy", "mail", "status", "inventory")), file=hosts)
        key, certificate = got / "key.pem", self.work / "trusted.crt"
        host("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=targets", "-addext", "subjectAltName=DNS:*.example.com",
             "-keyout", key, "-out", certificate)
        (got / "tls.pem").write_text(key.read_text() + certificate.read_text())
        with (got / "servers.log").open("w") as log:
            subprocess.Popen(["/usr/bin/python3", HERE.parent / "alerts_servers.py", router, got, "kubus@example.com", "PASSWORD"], stderr=log)
            subprocess.Popen(["ntfy", "serve", "--listen-https", f"{router}:443", "--key-file", key, "--cert-file", certificate,
                              "--visitor-request-limit-burst", "100000"], stderr=log)
        self.await_page("https://ntfy.example.com/v1/health", "true")
        self.await_page("http://status.example.com:8000/up", "")
        return got

    def configure_rclone(self, *machines: Machine) -> None:
        for machine in machines:
            sh(machine, f"rclone config create offsite alias remote={self.share}/offsite")

    def stored_files(self) -> dict[Path, int]:
        """Returns the time of the last change for each file of the remote `offsite`."""
        return {path: path.stat().st_mtime_ns for path in self.nas.rglob("*") if path.is_file()}

    def point(self, name: str, address: str) -> None:
        with (self.work / "hosts").open("a") as hosts:
            hosts.write(f"{address} {name}\n")

    def fetch(self, url: str, form: bytes | None = None) -> str:
        tls = ssl.create_default_context(cafile=self.work / "trusted.crt") if url.startswith("https") else None
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
        with opener.open(url, form, timeout=5) as answer:
            return answer.read().decode()

    def await_page(self, url: str, text: str, seconds: int = 15) -> None:
        wait_for(f"{url} doesn't show \"{text}\"", lambda: text in self.fetch(url), seconds)

    @contextlib.contextmanager
    def visitors(self, url: str) -> Iterator[list[OSError]]:
        """Requests the page five times a second, and collects the failures."""
        failures: list[OSError] = []
        enough = threading.Event()

        def visit() -> None:
            while not enough.wait(0.2):
                try:
                    self.fetch(url)
                except OSError as error:
                    failures.append(error)

        threading.Thread(target=visit, daemon=True).start()
        yield failures
        enough.set()

    def check_rest(self, machine: Machine) -> None:
        machine.run("python3", shutil.copy(HERE.parent / "rest.py", self.work), "kubus")

    def save_logs(self, folder: Path) -> None:
        for machine in self.machines:
            if os.path.isdir(logs := machine.disk / "root/.kubus/default/logs"):
                subprocess.run(["cp", "-r", logs, folder / machine.name])


def download_wheels() -> None:
    project = tomllib.loads((ROOT / LIBRARY / "pyproject.toml").read_text())
    with tempfile.TemporaryDirectory() as venv:
        host(sys.executable, "-m", "venv", venv)
        host(f"{venv}/bin/pip", "download", "-q", "-d", WHEELS, *project["build-system"]["requires"], *project["project"]["dependencies"])


def sh(machine: Machine, commands: str, stdin: str = "") -> str:
    return machine.run("bash", "-ec", f"cd; {commands}", stdin=stdin).out


def copy(source: Machine, path: str, target: Machine, to: str = "") -> None:
    """Copies a file between the home folders, where a page tells its reader to."""
    destination = target.disk / "root" / (to or path)
    destination.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source.disk / "root" / path, destination)


def check(condition: object, fault: str) -> None:
    if not condition:
        raise Failure(fault)
