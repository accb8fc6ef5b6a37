"""The visitors, the desk to which knocks are reported, and the census of the machines. They run during the entire life, and never ask the store."""
import contextlib
import http.client
import os
import re
import socket
import threading
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

import verdict
from lab import SWITCH, Failure, Lab
from receiver import Receiver
from sites import PORT, PROCESSES, SITES, TARGETS, Site
from verdict import Census, Duty, Knock, Pod, Visit

SETTLE_SECONDS = 100


class ObservedFault(Failure):
    """Has all faults that the observers have found."""


class Front(NamedTuple):
    """What the administrator has set up and started."""

    address: str  # in the sites' DNS records
    entrances: frozenset[str]
    serving: frozenset[str]
    deleted: str  # such as "namespace/shop"


def running_pods(lab: Lab) -> frozenset[Pod]:
    """Finds the parts by their processes. A container's mounts name its machine's disk and its Pod; those of trials have another state directory."""
    disks = {f"{os.major(machine.drive.device)}:{os.minor(machine.drive.device)}": machine.name for machine in lab.machines if machine.is_on}
    pods = set()
    for process in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{process}/cmdline", "rb") as file:
            command = file.read(32)
            for part in (part for start, part in PROCESSES.items() if command.startswith(start)):
                mount = re.search(r" (\d+:\d+) /state/kubelet/pods/([^/]+)/", Path(f"/proc/{process}/mountinfo").read_text())
                if mount and mount[1] in disks:
                    pods.add(Pod(disks[mount[1]], part, mount[2]))
    return frozenset(pods)


def fetch(site: Site, address: str) -> str:
    """Returns the error, or nothing if the site's own page arrives."""
    try:
        with contextlib.closing(http.client.HTTPConnection(address, timeout=3)) as connection:
            connection.request("GET", "/", headers={"Host": site.host})
            answer = connection.getresponse()
            return "" if (answer.status, answer.read()) == (200, site.page.encode()) else f"{answer.status} {answer.reason}"
    except (OSError, http.client.HTTPException) as error:
        return repr(error)


class Observers:
    def __init__(self, lab: Lab, front: Callable[[], Front]):
        self.lab, self.front = lab, front
        self.stopped: frozenset[str] = frozenset()  # see Census
        self.starved = ""  # the part in a full pool or behind a fence, whose process can live without working
        self.censuses: list[Census] = []
        self.visits: dict[Site, list[Visit]] = {site: [] for site in SITES}
        self.knocks: dict[tuple[str, str, str], Knock] = {}  # the latest by role, machine and target; a breach stays
        self.desk = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.desk.bind((SWITCH, PORT))
        self.target = socket.create_server((SWITCH, PORT))
        self.receiver = Receiver(lab)
        self.crash: Exception | None = None
        self.count()
        self.repeat(self.count, 1)
        self.repeat(self.receiver.serve_forever, 0)
        self.repeat(self.receive_knock, 0)
        self.repeat(lambda: self.target.accept()[0].close(), 0)
        for site in SITES:
            self.repeat(partial(self.visit, site), 0.2)

    def repeat(self, action: Callable[[], object], pause: float) -> None:
        def loop() -> None:
            try:
                while True:
                    time.sleep(pause)
                    action()
            except Exception as error:
                self.crash = error

        threading.Thread(target=loop, daemon=True).start()

    def count(self) -> None:
        front = self.front()
        running = frozenset(pod for pod in running_pods(self.lab) if pod.part != self.starved)
        census = Census(self.lab.elapsed(), front.serving, front.entrances, running, self.stopped)
        if not self.censuses or (census.serving, census.running) != (self.censuses[-1].serving, self.censuses[-1].running):
            self.lab.note(f"serving: {' '.join(sorted(census.serving))}; running: {', '.join(f'{pod.part} {pod.uid[:4]} on {pod.machine}' for pod in sorted(census.running))}")
        self.censuses.append(census)

    def visit(self, site: Site) -> None:
        address, visits = self.front().address, self.visits[site]
        error = fetch(site, address)
        if not visits or error != visits[-1].error:
            self.lab.note(f"{site.host} at {address}: {error or 'answers'}")
        visits.append(Visit(self.lab.elapsed(), error, self.front().deleted == f"namespace/{site.namespace}"))

    def receive_knock(self) -> None:
        role, machine, target, connected, successes = self.desk.recv(200).decode().split()
        knock, earlier = Knock(self.lab.elapsed(), role, machine, target, connected == "1", int(successes)), self.knocks.get((role, machine, target))
        if not earlier or not verdict.breaches([earlier]):
            self.knocks[role, machine, target] = knock

    def running(self) -> frozenset[Pod]:
        return self.censuses[-1].running

    def duty(self, site: Site) -> Duty:
        return list(verdict.duties(site.parts, self.censuses[:]))[-1][1]

    def longest_outage(self, site: Site) -> verdict.Outage:
        return verdict.longest_outage(site.parts, self.censuses[:], self.visits[site][:])

    def faults(self) -> list[str]:
        """Judges the outcomes 5 to 7 for the life so far."""
        faults = [f"outcome 6: the intruder on {knock.machine} has connected to {knock.target}, as it reported at {knock.time:.0f} s"
                  for knock in verdict.breaches(list(self.knocks.values()))]
        for site in SITES:
            if (outage := self.longest_outage(site)).seconds > verdict.MAX_OUTAGE_SECONDS:
                faults.append(f"outcome 5: {site.host} has failed for {outage.seconds:.0f} s until {outage.end:.0f} s, while {outage.duty.value}: {outage.error}")
            faults += [f"outcome 7: {site.host}: {fault}" for fault in
                       verdict.alert_faults(site.namespace, self.visits[site][:], self.receiver.lines[:], self.receiver.heartbeats[:], self.lab.elapsed())]
        return faults

    def check(self) -> None:
        if self.crash:
            raise RuntimeError("an observer has ended") from self.crash
        if faults := self.faults():
            raise ObservedFault("\n".join(faults))

    def unsettled(self, since: float, required: tuple[Site, ...]) -> list[str]:
        sites = [site for site in SITES if site in required or self.duty(site) != Duty.EXCUSED]
        failing = [f"{site.host} fails, and {self.duty(site).value}" for site in sites if not verdict.is_calm(self.visits[site], since)]
        return failing + verdict.missing_proofs(list(self.knocks.values()), since, self.front().serving, TARGETS, with_friend=bool(required))

    def settle(self, required: tuple[Site, ...] = (), since: float | None = None) -> None:
        """Holds the present state until each site answers or has an excuse, and each intruder has tried. So a fault lasts long enough to be judged, and no longer.
        The required sites have no excuse, and with any of them the friend must reach its targets."""
        began = self.lab.elapsed()
        while True:
            remaining = self.unsettled(began if since is None else since, required)
            self.check()
            if not remaining:
                return
            if self.lab.elapsed() > began + SETTLE_SECONDS:
                raise Failure(f"outcome 4: after {SETTLE_SECONDS} s, {'; '.join(remaining)}")
            time.sleep(0.5)

    def watch(self, seconds: float) -> None:
        """Holds the present state, for faults whose harm begins late."""
        time.sleep(seconds)
        self.settle(since=self.lab.elapsed() - 3)
