"""A device plugin for the resource example.com/widget. usage: device_plugin.py SOCKET_DIR DEVICE_DIR

Each file in DEVICE_DIR is a device and holds its health. Messages are encoded here by the field numbers of Kubernetes' API, independently of
the kubelet's copy of it.
"""
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

sockets, devices = Path(sys.argv[1]), Path(sys.argv[2])


def field(number, value):
    """Encodes True, a string or a message."""
    if value is True:
        return bytes([number << 3, 1])
    data = value.encode() if isinstance(value, str) else value
    size = [len(data)] if len(data) < 128 else [len(data) & 127 | 128, len(data) >> 7]
    return bytes([number << 3 | 2, *size]) + data


def values(message, number):
    """Returns the values of a field. Lengths and numbers must be below 128."""
    found = []
    while message:
        key, value, message = message[0], message[1], message[2:]
        if key & 7 == 2:
            value, message = message[:value], message[value:]
        if key >> 3 == number:
            found.append(value)
    return found


def list_and_watch(_, context):
    sent = None
    while context.is_active():
        now = b"".join(field(1, field(1, d.name) + field(2, d.read_text().strip())) for d in sorted(devices.iterdir()))
        if now != sent:
            yield now
        sent = now
        time.sleep(0.1)


def prefer(request, _):
    """Prefers the last devices."""
    container = values(request, 1)[0]
    return field(1, b"".join(field(1, name) for name in sorted(values(container, 1))[-values(container, 3)[0]:]))


def allocate(request, _):
    names = sorted(name.decode() for name in values(values(request, 1)[0], 1))
    variable = field(1, field(1, "WIDGETS") + field(2, ",".join(names)))
    mount = field(2, field(1, "/widgets") + field(2, str(devices)) + field(3, True))
    nodes = b"".join(field(3, field(1, f"/dev/widget-{name}") + field(2, "/dev/zero") + field(3, "rw")) for name in names)
    return field(1, variable + mount + nodes)


def pre_start(request, _):
    print("prepared", b",".join(sorted(values(request, 1))).decode(), flush=True)
    return b""


OPTIONS = field(1, True) + field(2, True)
HANDLER = grpc.method_handlers_generic_handler("v1beta1.DevicePlugin", {
    "GetDevicePluginOptions": grpc.unary_unary_rpc_method_handler(lambda *_: OPTIONS),
    "ListAndWatch": grpc.unary_stream_rpc_method_handler(list_and_watch),
    "GetPreferredAllocation": grpc.unary_unary_rpc_method_handler(prefer),
    "Allocate": grpc.unary_unary_rpc_method_handler(allocate),
    "PreStartContainer": grpc.unary_unary_rpc_method_handler(pre_start),
})

# A kubelet that starts removes the sockets of plugins, which then register again.
while True:
    server = grpc.server(ThreadPoolExecutor(4), handlers=[HANDLER])
    server.add_insecure_port(f"unix:{sockets}/widget.sock")
    server.start()
    with grpc.insecure_channel(f"unix:{sockets}/kubelet.sock") as channel:
        registration = field(1, "v1beta1") + field(2, "widget.sock") + field(3, "example.com/widget") + field(4, OPTIONS)
        channel.unary_unary("/v1beta1.Registration/Register")(registration, wait_for_ready=True)
    print("registered", flush=True)
    while os.path.exists(sockets / "widget.sock"):
        time.sleep(0.1)
    server.stop(0).wait()
