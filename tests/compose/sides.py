"""Docker and Kubus behind one interface, and the servers that surround both. Each side runs in namespaces of its own."""

import abc
import http.client
import json
import os
import socket
import subprocess
from pathlib import Path

from .images import REGISTRY
from .project import Project

ADDRESS = "192.0.2.10"
ENGINE = Path(__file__).with_name("engine")
ON_LAPTOP = ["nsenter", "--net=/run/netns/laptop"]
# The laptop can't reach the registry, so only the node can pull.
NETWORK = """
mount -t tmpfs run /run
ip address add 192.0.2.53/24 dev outside
ip netns add laptop
ip link add cable type veth peer name eth0 netns laptop
ip link set cable master outside up
ip -n laptop address add 192.0.2.20/24 dev eth0
ip -n laptop link set eth0 up
ip -n laptop link set lo up
ip -n laptop rule add ipproto tcp dport 5000 prohibit
"""
# The machine's search domain has a wildcard record.
UNBOUND = """server:
  interface: 192.0.2.53
  access-control: 0.0.0.0/0 allow
  username: ""
  pidfile: ""
  local-zone: "." static
  local-zone: "home.example." redirect
  local-data: "home.example. A 192.0.2.53"
  local-data: "api.pay.example. A 192.0.2.10"
"""


def must(*command: str | Path, stdin: str = "") -> None:
    result = subprocess.run(command, input=stdin, text=True, capture_output=True)
    if result.returncode:
        raise RuntimeError(f"{command} failed: {result.stdout}{result.stderr}")


def start_surroundings(work: Path) -> None:
    """Starts the registry and the DNS server, which end with the side's process namespace."""
    (work / "resolv.conf").write_text("nameserver 192.0.2.53\nsearch home.example\n")
    (work / "unbound.conf").write_text(UNBOUND)
    registry = {"version": "0.1", "http": {"addr": REGISTRY}, "storage": {"filesystem": {"rootdirectory": f"{work}/registry"}}}
    (work / "registry.json").write_text(json.dumps(registry))
    must("sh", "-ec", NETWORK)
    resolver = Path("/etc/resolv.conf").resolve()
    if resolver.is_relative_to("/run"):
        raise RuntimeError("/etc/resolv.conf links into /run, which the private engine doesn't see; it must be a plain file")
    must("mount", "--bind", work / "resolv.conf", resolver)
    must("unbound", "-c", work / "unbound.conf")
    subprocess.Popen(["docker-registry", "serve", work / "registry.json"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    must("curl", "--noproxy", "*", "--retry", "20", "--retry-delay", "1", "--retry-connrefused", f"http://{REGISTRY}/v2/")


class Side(abc.ABC):
    def __init__(self, work: Path, engine_options: list[str]) -> None:
        self.work = work
        self.engine = work / "engine"
        self.engine_options = engine_options
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(work),
            "DOCKER_HOST": f"unix://{self.engine}/socket",
            "DOCKER_CONFIG": f"{self.engine}/client",
            "BUILDX_NO_DEFAULT_ATTESTATIONS": "1",  # they have a time, so each build would be another image
        }

    @abc.abstractmethod
    def start(self) -> None: ...

    @abc.abstractmethod
    def stop(self) -> None: ...

    @abc.abstractmethod
    def prepare(self, project: Project) -> None: ...

    @abc.abstractmethod
    def command(self, file: str, words: list[str]) -> list[str]: ...

    def compose(self, project: Project, file: str, words: list[str], stdin: str = "") -> subprocess.CompletedProcess[str]:
        command = ["timeout", "150", *self.command(f"{file}.yaml", words)]
        environment = {**self.environment, "KUBECONFIG": f"{project.folder}.kubeconfig"}
        return subprocess.run(command, cwd=project.folder, env=environment, input=stdin, text=True, capture_output=True)


class Docker(Side):
    def start(self) -> None:
        options = [f"--insecure-registry={REGISTRY}", "--default-address-pool=base=172.20.0.0/16,size=24", *self.engine_options]
        must(ENGINE, "start", self.engine, "--bridge", "--this-network", *options)

    def stop(self) -> None:
        must(ENGINE, "stop", self.engine)

    def prepare(self, project: Project) -> None:
        project.create()

    def command(self, file: str, words: list[str]) -> list[str]:
        # Kubus' `up` always detaches and builds: the row "`up`" of the manual's differences.
        return ["docker-compose", "-f", file, *words, *(["-d", "--build"] if words[0] == "up" else [])]

    def count_running(self, project: Project) -> int:
        """Returns the number of the project's containers that run or are about to restart."""
        connection = http.client.HTTPConnection("docker")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            connection.sock.connect(f"{self.engine}/socket")
            connection.request("GET", "/containers/json")
            containers = json.load(connection.getresponse())
        return sum(each["Labels"].get("com.docker.compose.project.working_dir") == str(project.folder) for each in containers)


class Kubus(Side):
    program = os.environ["KUBUS_BIN"] + "/kubus"

    def as_admin(self, *words: str, stdin: str = "") -> None:
        must("env", "KUBUS_SERVICE=off", self.program, *words, "--state", self.work / "cluster", stdin=stdin)

    def start(self) -> None:
        self.as_admin("up", "--node", "server", "--listen", ADDRESS, "--registry-http", REGISTRY, "--wait", "120")

    def stop(self) -> None:
        self.as_admin("down")

    def prepare(self, project: Project) -> None:
        project.create()
        name = project.folder.name
        self.as_admin("user", "create", name, "--role", "edit", "-n", name, "--create-namespace", "--kubeconfig", f"{project.folder}.kubeconfig")

    def command(self, file: str, words: list[str]) -> list[str]:
        return [*ON_LAPTOP, self.program, "compose", "-f", file, *words, *(["-d", "--timeout", "90s"] if words[0] == "up" else [])]
