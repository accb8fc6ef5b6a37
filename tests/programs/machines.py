"""The cluster's three machines, and what happens to them."""
import collections
import json
import re
import shutil
import time
from pathlib import Path

from lab import PROGRAMS, SWITCH, Failure, Lab, Machine, wait_for
from life import save_logs
from rest import is_periodic, name_of

from .cluster import API_ADDRESS, INGRESS_ADDRESS, PATIENCE, Cluster, Json
from .images import MIRROR_PORT, start_mirror

WRITES_A_MINUTE = 12  # of one object by the programs, which report each round of their timers


class Machines:
    def __init__(self, c: Cluster):
        self.c = c
        self.lab = Lab(c.work, c.work / "disk/kubus/bin", 0, c.logs / "machines.log", in_memory=False)
        self.lab.command_seconds = 3 * PATIENCE
        self.lab.before_power_off = lambda machine: save_logs(machine, c.logs, f"-until-{time.strftime('%H%M%S')}")
        self.all: list[Machine] = [self.lab.new_machine() for _ in range(3)]
        self.version = c.run("kubus", "--version").split()[1]

    def named(self, name: str) -> Machine:
        return next(machine for machine in self.all if machine.name == name)

    def busiest(self) -> Machine:
        return self.named(collections.Counter(pod["spec"].get("nodeName") for pod in self.c.get("pods -A")["items"]).most_common(1)[0][0])

    def install(self, machine: Machine, version: str) -> None:
        """Gives the machine programs of its own, which report that version. It must be as long as theirs."""
        to = machine.disk / "kubus"
        shutil.copytree(PROGRAMS.parent / "images", to / "images", dirs_exist_ok=True)
        (to / "bin").mkdir(exist_ok=True)
        for name in (PROGRAMS.parent / "programs.txt").read_text().split():
            (copy := to / "bin" / name).unlink(missing_ok=True)
            shutil.copy(PROGRAMS / name, copy, follow_symlinks=False)
            if name in ("kubus", "kubus-components", "kubus-store"):  # the pattern spares a symbol's version, such as LIBBPF_0.4.0
                copy.write_bytes(re.sub(re.escape(f"{self.version}\0".encode()) + rb"(?<!_.{%d})" % (len(self.version) + 1), f"{version}\0".encode(), copy.read_bytes()))
        self.c.run("sync", "--file-system", to)

    def create(self) -> None:
        start_mirror()
        options = ["--registry-mirror", f"*=http://{SWITCH}:{MIRROR_PORT}", "--ingress", "on", "--wait", PATIENCE]
        for machine in self.all:
            self.install(machine, self.version)
        first, *others = self.all
        first.run("kubus", "up", "--schedulable", "--ingress-address", INGRESS_ADDRESS, *options)
        join = first.run("kubus", "token", "create", "--control-plane", "--api-address", API_ADDRESS).out
        for machine in others:
            machine.run(*join.split(), *options)
        self.c.kubeconfig.write_text(re.sub(r"https://[^:]+:", f"https://{API_ADDRESS}:", (first.state / "kubeconfig").read_text()))
        self.c.kubeconfig.chmod(0o600)
        wait_for("the API doesn't answer", lambda: self.c.get("nodes"))

    def boot(self, machine: Machine) -> None:
        machine.power_on()
        machine.run("kubus", "up", "--wait", PATIENCE)

    def cut_power(self, machine: Machine) -> None:
        """The machine stays off until its node is NotReady, so all that Kubus does about a dead machine has begun."""
        machine.power_off()
        wait_for("the node stays Ready", lambda: "NotReady" in self.c.kubectl(f"get node {machine.name}"), PATIENCE)
        self.boot(machine)

    def containers(self) -> dict[str, str]:
        return {f"{pod['metadata']['uid']}/{status['name']}": f"{pod['metadata']['name']} {status['containerID']}" for pod in self.c.get("pods -A")["items"]
                for status in pod["status"].get("containerStatuses", []) if "running" in status["state"]}

    def upgrade(self) -> None:
        """Upgrades to the same programs with the next patch number. No container may restart."""
        self.settle()
        before, first = self.containers(), self.all[0]
        next_version = f"{self.version[:-1]}{(int(self.version[-1]) + 1) % 10}"
        self.install(first, next_version)
        first.run("kubus", "up", "--restart", "--wait", PATIENCE)
        first.run("kubus", "upgrade")
        for machine in self.all:
            if next_version not in machine.run("kubus", "--version").out:
                raise Failure(f"{machine.name} wasn't upgraded")
        after = wait_for("the API doesn't answer", self.containers)
        if restarted := [container.split()[0] for key, container in before.items() if after.get(key, "") != container]:
            raise Failure(f"the upgrade has ended containers of {', '.join(restarted)}")

    def events(self, *filters: object) -> list[Json]:
        return [json.loads(line) for line in self.all[0].run("kubus", "events", "-A", "-o", "json", *filters, quiet=True).out.splitlines()]

    def unrest(self) -> list[str]:
        """Observes a minute, and describes the writes that no timer explains. Autoscalers and Nodes report figures."""
        revision = re.findall(r"revisions \d+ to (\d+)", self.all[0].run("kubus", "status", quiet=True).out)[0]
        time.sleep(60)
        counts = collections.Counter((event.get("user") or event["actor"], name_of(event)) for event in self.events("--since", revision) if not is_periodic(event))
        return [f"{actor} wrote {name} {count} times" for (actor, name), count in counts.items()
                if count > (WRITES_A_MINUTE if "serviceaccount:" in actor or name.startswith(("horizontalpodautoscalers/", "nodes/")) else 0)]

    def settle(self) -> None:
        """Waits until each Pod is ready or done, none is terminating, and no Problem is open."""
        def is_settled() -> bool:
            left = [f"pod {pod['metadata']['name']}" for pod in self.c.get("pods -A")["items"] if "deletionTimestamp" in pod["metadata"]
                    or pod["status"]["phase"] != "Succeeded" and not any(one["type"] == "Ready" and one["status"] == "True" for one in pod["status"].get("conditions", []))]
            left += [f"problem {problem['metadata']['name']}" for problem in self.c.get("problems -A")["items"]]
            if left:
                raise Failure(", ".join(left))
            return True

        wait_for("the cluster doesn't settle", is_settled, 2 * PATIENCE)

    def check_rest(self) -> None:
        self.settle()
        for _ in range(5):
            if not (found := self.unrest()):
                return
        raise Failure(f"the cluster doesn't come to rest: {'; '.join(found)}")

    def save_state(self, folder: Path) -> None:
        for machine in self.all:
            save_logs(machine, folder)
        if machine := next((machine for machine in self.all if machine.is_on), None):
            (folder / "state.txt").write_text(machine.run("sh", "-c", "kubus get nodes,pods -A -o wide; kubus why -A; kubus events -A --since 1 problems", check=False, quiet=True).text)
