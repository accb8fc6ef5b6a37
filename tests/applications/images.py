"""Builds images from packages, and caches their files in build/applications/images."""

import hashlib
import os
import stat
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path

from .commands import BIN, BUILD, run, say
from .registries import Source

USER = 1000
PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
DEVICES = {"null": 3, "random": 8, "urandom": 9}


@dataclass(frozen=True)
class Image:
    name: str
    version: str
    sources: list[Source]
    entrypoint: str
    # Shell commands that run in the image, in place of the scripts of its packages.
    setup: str = ""
    # Our own files, by their paths in the image. An edit of one needs no new build.
    files: dict[str, Path] = field(default_factory=dict)
    variables: dict[str, str] = field(default_factory=dict)

    @property
    def reference(self) -> str:
        return f"kubus.local/{self.name}:{self.version}"


def fill(root: Path, image: Image) -> None:
    for folder in ("usr/local/bin", "data", "dev", "proc"):
        (root / folder).mkdir(parents=True)
    for source in image.sources:
        source.install(root)
    os.chown(root / "data", USER, USER)
    for name, minor in DEVICES.items():
        os.mknod(root / "dev" / name, stat.S_IFCHR | 0o666, os.makedev(1, minor))
    run("unshare", "--net", "--pid", "--fork", "--mount-proc", f"--root={root}", "/bin/sh", "-ec", image.setup,
        env={"PATH": PATH, "HOME": "/tmp", **image.variables})


def build(image: Image) -> Path:
    """Returns the image's only large layer, and builds it unless the cache has it."""
    recipe = hashlib.sha256(repr((image.sources, image.setup)).encode()).hexdigest()[:12]
    layer = BUILD / "images" / f"{image.name}-{image.version}-{recipe}.tar"
    if layer.exists():
        return layer
    started = time.monotonic()
    layer.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=layer.parent) as folder:
        root, built = Path(folder, "root"), Path(folder, "layer.tar")
        fill(root, image)
        run("tar", "-c", "-C", root, "--numeric-owner", "--exclude=./dev/*", "--exclude=./tmp/*", "-f", built, ".")
        for outdated in layer.parent.glob(f"{image.name}-{image.version}-*.tar"):
            outdated.unlink()
        built.rename(layer)
    say(f"built {image.reference} in {time.monotonic() - started:.0f} s, {layer.stat().st_size >> 20} MiB")
    return layer


def write_archive(image: Image, archive: Path) -> None:
    options = [f"--add={source}={path}" for path, source in image.files.items()]
    options += [f"--env={name}={value}" for name, value in {"PATH": PATH, **image.variables}.items()]
    options += [f"--entrypoint={word}" for word in image.entrypoint.split()]
    run(BIN / "kubus-image", "--name", image.reference, "--layer", build(image), "--user", f"{USER}:{USER}", *options, "-o", archive)
