"""Creates the twin's images from busybox and `app`, and pushes them to its registry."""

import functools
import gzip
import hashlib
import io
import json
import subprocess
import tarfile
import urllib.request
from pathlib import Path
from typing import Any

REGISTRY = "192.0.2.10:5000"
MEDIA = "application/vnd.docker."
KINDS: dict[str, dict[str, Any]] = {
    "plain": {},
    "volume": {"Volumes": {"/declared": {}}},
    "temporary": {"Volumes": {"/tmp": {}}},
    "user": {"Volumes": {"/declared": {}}, "User": "app", "WorkingDir": "/data"},
    "checked": {"Healthcheck": {"Test": ["CMD", "/app", "healthy"], "Interval": 2 * 10**9, "Retries": 20}},
}
DOCKERFILE = """FROM scratch
ADD layer.tar.gz /
ENV VERSION={version} SEED={seed}
VOLUME /declared
ENTRYPOINT ["/app"]
CMD ["serve"]
"""


@functools.cache
def layer() -> bytes:
    """Returns the only layer of all images, compressed."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:

        def add(name: str, content: bytes = b"", **fields: Any) -> None:
            entry = tarfile.TarInfo(name)
            for field, value in {"size": len(content), "mode": 0o755, **fields}.items():
                setattr(entry, field, value)
            archive.addfile(entry, io.BytesIO(content))

        for folder in ("bin", "etc"):
            add(folder, type=tarfile.DIRTYPE)
        for folder in ("own", "data", "anonymous", "declared"):
            add(folder, type=tarfile.DIRTYPE, uid=1000, gid=2000, mode=0o775)
            add(f"{folder}/shipped", b"shipped\n")
        add("app", Path(__file__).with_name("app").read_bytes())
        add("etc/passwd", b"root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n")
        add("etc/group", b"root:x:0:\napp:x:1000:\nstaff:x:2000:app\n")
        add("bin/busybox", Path("/bin/busybox").read_bytes())
        for program in subprocess.check_output(["/bin/busybox", "--list"], text=True).split():
            if program != "busybox":
                add(f"bin/{program}", type=tarfile.SYMTYPE, linkname="busybox")
    return gzip.compress(buffer.getvalue(), compresslevel=1, mtime=0)


def digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def send(method: str, url: str, content: bytes = b"", media: str = "application/octet-stream") -> str:
    """Returns the response's Location."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(url, content, {"Content-Type": media}, method=method)) as response:
        return str(response.headers["Location"])


def push(image: str, kind: str, version: int) -> None:
    """Points the image's tag to a new image, which has the version in the variable VERSION."""
    repository, tag = image.removeprefix(REGISTRY).split(":")
    url = f"http://{REGISTRY}/v2{repository}"

    def upload(media: str, content: bytes) -> dict[str, Any]:
        send("PUT", send("POST", f"{url}/blobs/uploads/") + f"&digest={digest(content)}", content)
        return {"mediaType": MEDIA + media, "size": len(content), "digest": digest(content)}

    config = {
        "author": repository,  # keeps sequences from sharing an image
        "os": "linux",
        "architecture": subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip(),
        "config": {"Entrypoint": ["/app"], "Cmd": ["serve"], "Env": ["PATH=/bin", f"VERSION={version}"], **KINDS[kind]},
        "rootfs": {"type": "layers", "diff_ids": [digest(gzip.decompress(layer()))]},
    }
    media = MEDIA + "distribution.manifest.v2+json"
    manifest = {
        "schemaVersion": 2,
        "mediaType": media,
        "config": upload("container.image.v1+json", json.dumps(config).encode()),
        "layers": [upload("image.rootfs.diff.tar.gzip", layer())],
    }
    send("PUT", f"{url}/manifests/{tag}", json.dumps(manifest).encode(), media)
