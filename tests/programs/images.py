"""Substitutes for the makers' images, and a mirror that serves them under the original names. So charts and manifests stay unmodified."""
import hashlib
import json
import os
import re
import shutil
import tarfile
import threading
from collections.abc import Mapping, Sequence
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from lab import PROGRAMS, SWITCH

from tests.applications.commands import ROOT, run
from tests.applications.registries import Debian

CACHE = ROOT / "build/programs/images"
MIRROR_PORT = 5000
USERS = {"root": 0, "postgres": 26, "service": 999, "user": 1000, "nonroot": 65532, "nobody": 65534}


def digest(*parts: object) -> str:
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:12]


def debian_root(packages: str = "", suite: str = "bookworm") -> Path:
    """Returns a folder with these packages, BusyBox' commands and USERS."""
    root = CACHE / f"root-{digest(packages, suite, USERS)}"
    if root.exists():
        return root
    shutil.rmtree(draft := root.with_suffix(".draft"), ignore_errors=True)
    (draft / "bin").mkdir(parents=True)
    if packages:
        (draft / "bin").rmdir()
        Debian(suite, packages).install(draft)
    for folder in ("etc", "tmp", "usr/local/bin"):
        (draft / folder).mkdir(parents=True, exist_ok=True)
    (draft / "tmp").chmod(0o1777)
    shutil.copy(shutil.which("busybox") or "busybox", draft / "bin/busybox")
    for command in run("busybox", "--list").split():
        if not any(os.path.lexists(draft / folder / command) for folder in ("bin", "usr/bin")):
            (draft / "bin" / command).symlink_to("busybox")
    (draft / "etc/passwd").write_text("".join(f"{name}:x:{number}:{number}::/tmp:/bin/sh\n" for name, number in USERS.items()))
    (draft / "etc/group").write_text("".join(f"{name}:x:{number}:\n" for name, number in USERS.items()))
    return draft.rename(root)


def archive_of(repository: str) -> Path:
    return CACHE / f"{repository.replace('/', '+')}.tar"


def image(repository: str, files: Mapping[str, Path | str], entrypoint: Sequence[str] = (), user: int = 0, root: Path | None = None, path: str = "") -> None:
    """Builds the image that the mirror serves for each tag of the repository, such as "library/redis", at any host.

    `files` maps a path in the image to a file of this machine, or to the target of a link. `root` is a `debian_root`, and `path` is added to PATH.
    """
    root = root or debian_root()
    archive, layer = archive_of(repository), root.with_suffix(".layer")
    recipe = digest(files, entrypoint, user, root, path, [file.stat().st_mtime for file in files.values() if isinstance(file, Path)])
    stamp = archive.with_suffix(".recipe")
    if stamp.exists() and stamp.read_text() == recipe:
        return
    if not layer.exists():
        run("tar", "-c", "-C", root, "--numeric-owner", "-f", layer, ".")
    options = [f"--add={source.resolve() if isinstance(source, Path) else f'@{source}'}={to}" for to, source in files.items()]
    options += [f"--entrypoint={word}" for word in entrypoint]
    run(PROGRAMS / "kubus-image", "--name", f"kubus.local/{repository}:1", "--layer", layer, "--user", f"{user}:{user}", *options,
        f"--env=PATH={path}{':' * bool(path)}/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "-o", archive)
    stamp.write_text(recipe)


class Mirror(BaseHTTPRequestHandler):
    """The part of a registry's API that a pull needs."""

    def do_GET(self) -> None:
        request = re.match(r"/v2/([\w./-]+)/(manifests|blobs)/([\w.:-]+)", self.path)
        if not request or not archive_of(request[1]).exists():
            return self.send_error(404)
        with tarfile.open(archive_of(request[1])) as archive:
            manifest = json.load(archive.extractfile("index.json"))["manifests"][0]  # type: ignore[arg-type]
            name = request[3] if request[2] == "blobs" else manifest["digest"]
            member = archive.getmember(f"blobs/{name.replace(':', '/')}")
        self.send_response(200)
        self.send_header("Content-Type", manifest["mediaType"] if request[2] == "manifests" else "application/octet-stream")
        self.send_header("Content-Length", str(member.size))
        self.send_header("Docker-Content-Digest", name)
        self.end_headers()
        if self.command == "GET":
            with archive_of(request[1]).open("rb") as file:
                self.connection.sendfile(file, member.offset_data, member.size)

    do_HEAD = do_GET

    def log_message(self, format: str, *arguments: object) -> None:
        pass


def start_mirror() -> None:
    threading.Thread(target=ThreadingHTTPServer((SWITCH, MIRROR_PORT), Mirror).serve_forever, daemon=True).start()
