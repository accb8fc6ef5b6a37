"""A CSI node plugin and its registrar, for the driver disks.example.com. usage: csi_plugin.py DATA_DIR

A volume is a directory in DATA_DIR. Each call is printed with its arguments. Messages are encoded here by the field numbers of the specification,
independently of the kubelet's copy of it.
"""
import os
import signal
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

DRIVER = "disks.example.com"
ENDPOINT = f"/var/lib/kubelet/plugins/{DRIVER}/csi.sock"
REGISTRATION = Path(f"/var/lib/kubelet/plugins_registry/{DRIVER}-reg.sock")
STAGE_UNSTAGE_VOLUME, EXPAND_VOLUME = 1, 3
data = Path(sys.argv[1])


def report(*words: object) -> None:
    """Writes one line at once, because calls run side by side."""
    sys.stdout.write(" ".join(map(str, words)) + "\n")


def field(number: int, value: int | str | bytes) -> bytes:
    """Encodes a number, a string or a message. Numbers and lengths must be below 128."""
    if isinstance(value, int):
        return bytes([number << 3, value])
    content = value.encode() if isinstance(value, str) else value
    return bytes([number << 3 | 2, len(content)]) + content


class Message:
    def __init__(self, encoded: bytes) -> None:
        self.rest = encoded
        self.fields: dict[int, list[bytes]] = {}
        while self.rest:
            key, number = self.varint(), self.varint()
            value = str(number).encode()
            if key & 7 == 2:
                value, self.rest = self.rest[:number], self.rest[number:]
            self.fields.setdefault(key >> 3, []).append(value)

    def varint(self) -> int:
        size = next(i for i, byte in enumerate(self.rest) if byte < 128) + 1
        digits, self.rest = self.rest[:size], self.rest[size:]
        return sum((byte & 127) << 7 * i for i, byte in enumerate(digits))

    def text(self, number: int) -> str:
        return self.fields.get(number, [b""])[0].decode()

    def part(self, number: int) -> "Message":
        return Message(self.fields.get(number, [b""])[0])

    def map(self, number: int) -> dict[str, str]:
        return {entry.text(1): entry.text(2) for entry in map(Message, self.fields.get(number, []))}


def is_mounted(path: str) -> bool:
    return f" {path} " in Path("/proc/self/mountinfo").read_text()


def bind(source: Path, target: str) -> None:
    source.mkdir(exist_ok=True)
    os.makedirs(target, exist_ok=True)
    if not is_mounted(target):
        subprocess.run(["/bin/busybox", "mount", "--bind", source, target], check=True)


def stage(request: Message) -> bytes:
    mount = request.part(4).part(2)
    report("stage", request.text(1), request.map(2), request.map(5), mount.text(1), mount.text(2), "mode", request.part(4).part(3).text(1))
    bind(data / request.text(1), request.text(3))
    return b""


def publish(request: Message) -> bytes:
    report("publish", request.text(1), request.map(7), request.map(8))
    bind(Path(request.text(3) or data / "inline"), request.text(4))
    return b""


def unmount(call: str, request: Message) -> bytes:
    report(call, request.text(1))
    if is_mounted(request.text(2)):
        subprocess.run(["/bin/busybox", "umount", request.text(2)], check=True)
    return b""


def expand(request: Message) -> bytes:
    report("expand", request.text(1), request.part(3).text(1))
    return b""


def registered(status: Message) -> bytes:
    report("registered" if status.text(1) == "1" else status.text(2))
    return b""


def serve(socket: str, service: str, calls: dict[str, Callable[[Message], bytes]]) -> grpc.Server:
    handlers = {name: grpc.unary_unary_rpc_method_handler(lambda request, _, call=call: call(Message(request))) for name, call in calls.items()}
    server = grpc.server(ThreadPoolExecutor(2), handlers=[grpc.method_handlers_generic_handler(service, handlers)])
    server.add_insecure_port(f"unix:{socket}")
    server.start()
    return server


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
node = serve("/csi/csi.sock", "csi.v1.Node", {
    "NodeGetInfo": lambda _: field(1, "machine-7") + field(2, 5) + field(3, field(1, field(1, f"{DRIVER}/zone") + field(2, "north"))),
    "NodeGetCapabilities": lambda _: b"".join(field(1, field(1, field(1, each))) for each in (STAGE_UNSTAGE_VOLUME, EXPAND_VOLUME)),
    "NodeStageVolume": stage,
    "NodePublishVolume": publish,
    "NodeUnpublishVolume": lambda request: unmount("unpublish", request),
    "NodeUnstageVolume": lambda request: unmount("unstage", request),
    "NodeExpandVolume": expand,
})
registrar = serve(str(REGISTRATION), "pluginregistration.Registration", {
    "GetInfo": lambda _: field(1, "CSIPlugin") + field(2, DRIVER) + field(3, ENDPOINT) + field(4, "1.0.0"),
    "NotifyRegistrationStatus": registered,
})
signal.sigwait([signal.SIGTERM])
REGISTRATION.unlink()
os._exit(0)
