"""Simulated nodes that can die like machines: they run in a network namespace of their own, behind a link that can be cut."""
import contextlib
import os
import pathlib
import signal
import subprocess
from collections.abc import Iterator

from tests.bench.planes import BIN, output

BUS_ADDRESS, NODES_ADDRESS = "192.0.2.1", "192.0.2.2"
NICENESS = 10  # the supervisor gives this to the other simulated nodes


class Zone:
    """The nodes hollow-0 to hollow-(size - 1). The cluster must start with `options`, which leave these nodes out."""

    def __init__(self, stack: contextlib.ExitStack, size: int) -> None:
        self.size = size
        self.names = {f"hollow-{i}" for i in range(size)}
        self.options = ("--listen", BUS_ADDRESS, "--kubelet-arg", f"hollow-first={size}")
        # The namespace exists once the shell has printed a line, and until its input is closed.
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; read -r _"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        stack.enter_context(holder)
        assert holder.stdout
        holder.stdout.readline()
        self.inside = ("nsenter", "--target", str(holder.pid), "--net")
        output("ip", "link", "add", "zone", "type", "veth", "peer", "name", "eth0", "netns", holder.pid)
        stack.callback(output, "ip", "link", "delete", "zone")
        output("ip", "address", "add", f"{BUS_ADDRESS}/24", "dev", "zone")
        output("ip", "link", "set", "zone", "up")
        output(*self.inside, "ip", "address", "add", f"{NODES_ADDRESS}/24", "dev", "eth0")
        output(*self.inside, "ip", "link", "set", "eth0", "up")

    def start(self, stack: contextlib.ExitStack, state: pathlib.Path) -> None:
        command = [*self.inside, str(BIN / "kubus-kubelet"), "--credentials", str(state / "credentials/hollow.json"), "--node", "hollow",
                   "--hollow", str(self.size), "--address", NODES_ADDRESS]
        with open(state / "logs/hollow-zone.log", "wb") as log:
            self.process = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True))
        stack.callback(self.process.kill)
        os.setpriority(os.PRIO_PGRP, self.process.pid, NICENESS)
        with contextlib.suppress(FileNotFoundError):  # the kernel doesn't group processes by session
            pathlib.Path(f"/proc/{self.process.pid}/autogroup").write_text(str(NICENESS))

    @contextlib.contextmanager
    def dead(self) -> Iterator[None]:
        """No packet of the nodes arrives, no probe gets an answer, and no connection is closed. They use no processor time."""
        self.process.send_signal(signal.SIGSTOP)
        output(*self.inside, "ip", "link", "set", "eth0", "down")
        try:
            yield
        finally:
            output(*self.inside, "ip", "link", "set", "eth0", "up")
            self.process.send_signal(signal.SIGCONT)
