"""k9s in a terminal of tmux. The test types keys and reads the screen."""
import re

from lab import Failure, wait_for

from tests.applications.commands import run

from ..cluster import PATIENCE, Cluster, site
from ..program import Program, tool

# k9s shows 0 for a Pod without figures, so the Pod uses 40 MiB and a little CPU.
LOAD = "dd if=/dev/zero of=/dev/shm/ballast bs=1M count=40; timeout 180 sh -c 'while sleep 0.05; do :; done' >/dev/null 2>&1 &"
POSITIVE = r" +[1-9]\d*"


class Terminal:
    def __init__(self, c: Cluster):
        self.c = c

    def tmux(self, *words: object) -> str:
        return self.c.run("tmux", "-u", "-f", "/dev/null", "-S", self.c.work / "k9s.tmux", *words, variables={"LANG": "C.UTF-8"})

    def expect(self, pattern: str) -> None:
        def is_shown() -> bool:
            screen = self.tmux("capture-pane", "-p")
            if not re.search(pattern, screen):
                raise Failure(re.sub(" +", " ", screen))
            return True

        wait_for(f"the screen doesn't show {pattern}", is_shown)

    def press(self, *keys: str, until: str) -> None:
        self.tmux("send-keys", *keys)
        self.expect(until)

    def view(self, command: str, pattern: str) -> None:
        self.press(":", until="🐶>")
        self.press(command, "Enter", until=pattern)


class K9s(Program):
    title = "k9s"
    job = "shows Pods and nodes with their usage, Deployments, events and logs, and opens a shell, in a terminal"

    def prepare(self) -> None:
        self.program = tool("k9s") / "k9s"
        self.version = re.findall(r"Version +v?(\S+)", run(self.program, "version", "--short"))[0]

    def install(self, c: Cluster) -> None:
        (settings := c.work / ".config/k9s").mkdir(parents=True, exist_ok=True)
        (settings / "config.yaml").write_text("k9s: {skipLatestRevCheck: true}\n")

    def check(self, c: Cluster, turn: int) -> None:
        log, terminal = c.logs / f"k9s-{turn}.log", Terminal(c)
        c.apply(site("site", f"text-of-turn-{turn}"), "k9s")
        c.wait_for_workloads("k9s")
        wait_for("the earlier Pod doesn't end", lambda: len(c.get("pods -n k9s")["items"]) == 1, PATIENCE)
        pod = c.get("pods -n k9s")["items"][0]
        c.kubectl(f"exec -n k9s {pod['metadata']['name']} -- sh -c", LOAD)
        terminal.tmux("new-session", "-d", "-x", 220, "-y", 40, self.program, "--splashless", "--logFile", log, "-n", "k9s", "-c", "pods")
        try:
            self.browse(terminal, pod["metadata"]["name"], pod["spec"]["nodeName"], turn)
        finally:
            terminal.tmux("kill-server")
        if errors := [line for line in log.read_text().splitlines() if re.search("ERR|WRN", line)]:
            raise Failure(f"k9s has logged {errors}")

    def browse(self, terminal: Terminal, pod: str, node: str, turn: int) -> None:
        terminal.expect(rf"{pod} .* 1/1 +Running ")
        terminal.press("l", until=f"text-of-turn-{turn}")
        terminal.press("Escape", until="Running")
        terminal.press("s", until=r"[/~] [#$]")
        terminal.press("echo $((6 * 7)) $TEXT $(stty size)", "Enter", until=f"42 text-of-turn-{turn} 40 220")
        terminal.press("exit", "Enter", until="Running")
        terminal.press("d", until=rf"Node: +{node}/")
        terminal.view("deployments", r"site +1/1 +1 +1 ")
        terminal.view("events", rf"Started +pod/{pod}")
        terminal.view("nodes", rf"{node} +Ready +control-plane +\d+ +v\S+({POSITIVE}){{7}} ")  # Pods, and three figures each of CPU and memory
        terminal.view("pods", rf"{pod} .* Running +0{POSITIVE} +n/a +n/a +4\d ")
