"""A node with a bridge, Pods that are network namespaces, and a Tap."""
import collections
import contextlib
import ctypes
import itertools
import json
import os
import socket
import struct
import subprocess
import threading
import time

NODE, NODE6 = "10.9.0.1", "fd00:9::1"
FAILURES = ("refused", "unanswered", "failed_handshakes", "errors", "denied", "rejected", "abandoned", "dropped", "overdue")
SOME, ANY = range(1, 10**9), range(10**9)


def sh(script):
    return subprocess.run(["bash", "-ec", script], check=True, stdout=subprocess.PIPE, text=True).stdout


def until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the condition didn't come true"
        time.sleep(0.05)


class Pod:
    numbers = itertools.count(2)

    def __init__(self):
        number = next(self.numbers)
        self.name, self.address, self.address6 = f"pod{number}", f"10.9.0.{number}", f"fd00:9::{number}"
        sh(f"""ip netns add {self.name}; ip link add {self.name} master pods up type veth peer name eth0 netns {self.name}
            ip -n {self.name} -batch - <<<'link set eth0 up
            link set lo up
            address add {self.address}/24 dev eth0
            address add {self.address6}/64 dev eth0 nodad'""")

    def accept_before_filters(self):
        """Attaches programs by tcx, as Cilium does, that let each packet skip the filters. Returns false if the kernel can't."""
        def bpf(command, attributes):
            number = {"x86_64": 321, "aarch64": 280}[os.uname().machine]
            return ctypes.CDLL(None).syscall(number, command, attributes, len(attributes))

        load, attach, classifier, directions, at_head = 5, 8, 3, (46, 47), 8
        return_zero = ctypes.create_string_buffer(struct.pack("<QQ", 0xB7, 0x95))
        licence = ctypes.create_string_buffer(b"Apache-2.0")
        program = bpf(load, struct.pack("IIQQ", classifier, 2, ctypes.addressof(return_zero), ctypes.addressof(licence)))
        assert program >= 0
        return all(bpf(attach, struct.pack("IIII", socket.if_nametoindex(self.name), program, direction, at_head)) == 0 for direction in directions)

    @contextlib.contextmanager
    def entered(self):
        """Moves this thread, and the programs that it starts, to the Pod's network."""
        with open("/proc/thread-self/ns/net") as node, open(f"/run/netns/{self.name}") as pod:
            assert ctypes.CDLL(None).setns(pod.fileno(), 0) == 0
            try:
                yield
            finally:
                ctypes.CDLL(None).setns(node.fileno(), 0)


class Tap:
    def __init__(self):
        self.process = subprocess.Popen([os.environ["KUBUS_BIN"] + "/tap-probe"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.lock = threading.Lock()
        self.totals = collections.defaultdict(collections.Counter)

    def ask(self, *words):
        with self.lock:
            print(*words, file=self.process.stdin, flush=True)
            return json.loads(self.process.stdout.readline())

    def watch(self, pod):
        error = self.ask("watch", pod.name, pod.address)
        assert not error, error
        return pod

    def drain(self):
        rows = self.ask("drain")
        for row in rows:
            self.totals[row["id"]].update(row["counts"], late=sum(row["counts"][name] for name in ("slow", "abandoned", "dropped")))
        return rows

    def differences(self, pod, expected):
        """Returns the counters that lack the expected number or range. Failures must be 0 by default."""
        ranges = {name: [n] if isinstance(n, int) else n for name, n in (dict.fromkeys(FAILURES, 0) | expected).items()}
        return [name for name in ranges if self.totals[pod.name][name] not in ranges[name]]
