"""Installs packages into the root folder of an image, with each registry's own client and this machine's settings for it."""

import os
import shutil
import sys
import tarfile
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

from .commands import BIN, BUILD, ROOT, run

# No application calls these. PostgreSQL's compiler alone is larger than the server.
UNUSED_PACKAGES = ("libllvm*", "libz3*", "perl*", "libperl*", "locales", "systemd", "fonts-*")


def apt_settings(suite: str) -> Path:
    """Returns a configuration of apt that has only this release of Debian."""
    folder = BUILD / "apt" / suite
    settings = folder / "apt.conf"
    (folder / "lists/partial").mkdir(parents=True, exist_ok=True)
    (folder / "parts").mkdir(exist_ok=True)
    mirror = run("bash", "-c", "source compose/debian-root.sh; debian_mirror", cwd=ROOT).strip()
    (folder / "sources.list").write_text(f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] {mirror} {suite} main\n")
    places = {"Etc::SourceList": "sources.list", "Etc::SourceParts": "parts", "State::Lists": "lists", "Cache": "."}
    settings.write_text("".join(f'Dir::{name} "{folder / place}";\n' for name, place in places.items()))
    run("apt-get", "-c", settings, "-qq", "update")
    return settings


@dataclass(frozen=True)
class Debian:
    """Packages of one release. A point release replaces a package, so a version is a pattern such as `1:1.43.*`."""

    suite: str
    packages: str

    def install(self, root: Path) -> None:
        without = [word for pattern in UNUSED_PACKAGES for word in ("--without", pattern)]
        environment = {**os.environ, "APT_CONFIG": str(apt_settings(self.suite)), "KUBUS_BIN": str(BIN)}
        with tempfile.TemporaryDirectory() as folder:
            image = Path(folder, "image.tar")
            packages = ["base-files", "dash", "coreutils", "sed", "grep", "busybox", *self.packages.split()]
            run(ROOT / "compose/images/from-packages", *without, *packages, "--", "--name", "kubus.local/base:1", "-o", image, env=environment)
            with tarfile.open(image) as archive:
                layer = max(archive, key=lambda member: member.size)
                archive.extract(layer, folder)
            run("tar", "-x", "-C", root, "-f", Path(folder, layer.name))


@dataclass(frozen=True)
class Conda:
    """One program of a package of conda-forge, in /usr/local/bin."""

    package: str
    program: str

    def install(self, root: Path) -> None:
        with tempfile.TemporaryDirectory() as folder:
            run("micromamba", "create", "-y", "-r", folder, "-p", f"{folder}/prefix", "-c", "conda-forge", "--no-deps", self.package)
            shutil.copy(f"{folder}/prefix/bin/{self.program}", root / "usr/local/bin")


@dataclass(frozen=True)
class PyPI:
    """Wheels for the Python of Debian 12."""

    packages: str
    # Dependencies in pure Python that are published only as source.
    without_wheels: str = field(default="", repr=False)

    def install(self, root: Path) -> None:
        with tempfile.TemporaryDirectory() as folder:
            run(sys.executable, "-m", "venv", folder)
            for package in self.without_wheels.split():
                run(f"{folder}/bin/pip", "wheel", "--use-pep517", "--no-cache-dir", "--no-deps", "--wheel-dir", folder, package)
            run(f"{folder}/bin/pip", "install", "--no-cache-dir", "--no-compile", "--python-version", "3.11", "--only-binary", ":all:",
                "--find-links", folder, "--target", root / "usr/local/lib/python3.11/dist-packages", *self.packages.split())


@dataclass(frozen=True)
class Npm:
    """Packages in /opt/node_modules. Their scripts don't run, because those download or compile optional parts."""

    packages: str

    def install(self, root: Path) -> None:
        with tempfile.TemporaryDirectory() as cache:
            run("npm", "install", "--prefix", root / "opt", "--cache", cache, "--ignore-scripts", "--omit=optional", "--no-audit", "--no-fund",
                *self.packages.split())


@dataclass(frozen=True)
class Maven:
    """A distribution in a tar.gz, unpacked to a folder of the image."""

    artifact: str
    folder: str

    def install(self, root: Path) -> None:
        with tempfile.TemporaryDirectory() as folder:
            run("mvn", "-q", "-B", "dependency:copy", f"-Dartifact={self.artifact}:tar.gz", f"-DoutputDirectory={folder}", cwd=folder)
            (root / self.folder).mkdir(parents=True)
            run("tar", "-x", "--strip-components=1", "--no-same-owner", "-C", root / self.folder, "-f", *Path(folder).glob("*.tar.gz"))


Source = Debian | Conda | PyPI | Npm | Maven
