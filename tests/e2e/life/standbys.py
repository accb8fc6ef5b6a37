"""The steps for a database with a standby, and the judgement of outcome 9."""
import contextlib
import re
from collections.abc import Iterator

import backups
import copies
import credentials
import moves
import outages
import restores
from cluster import Cluster
from copies import Json
from database import CLAIM, POD
from lab import Failure, Machine, host, wait_for

CUT_OFF_ROW = 10**9  # the writer never gets that far


def read_pair(c: Cluster) -> Json:
    return c.get(f"volumestandby {CLAIM} -n shop")


def standby_machine(c: Cluster) -> Machine:
    name = read_pair(c)["spec"]["nodeName"]
    return next(machine for machine in c.machines if machine.name == name)


def await_copy(c: Cluster, since: float) -> None:
    """Only a restore can leave obstacles that need the administrator, who then follows the standby's message."""
    def is_current() -> bool:
        pair = read_pair(c)
        message = pair["status"].get("message", "") if c.has_restored else ""
        if "newest files in" in message:
            c.lab.note(message)
            host("rm", "-rf", moves.directory(c, standby_machine(c)))
        if "kubus delete volumestandby" in message:
            c.kubus(f"delete volumestandby {CLAIM} -n shop")
        return copies.is_current(pair, restores.volume_machine(c), since)

    wait_for("outcome 9: the standby gets no new copy", is_current)
    copies.check_equal(read_pair(c))


def await_armed(c: Cluster) -> None:
    def is_armed() -> bool:
        pair = read_pair(c)
        expected = "Refused" if not c.is_replicated and c.first.name in (pair["spec"]["source"], pair["spec"]["nodeName"]) else "Armed"
        if pair["status"].get("automatic") != expected:
            raise Failure(f"it should be {expected}: {pair['status']}")
        return True

    wait_for("outcome 10: the automatic failover has the wrong state", is_armed, 60)


def switch(c: Cluster) -> None:
    target = standby_machine(c)
    c.kubus(f"volume move {CLAIM} -n shop")
    moves.check_runs_on(c, target)
    await_copy(c, 1)


def switch_and_reboot(c: Cluster) -> None:
    """Follows the guide for reboots, so no row may be lost. The old machine must become the standby."""
    source, target = restores.volume_machine(c), standby_machine(c)
    c.kubus(f"node switchover {source.name} --timeout 3m")
    moves.check_runs_on(c, target)
    outages.shut_down(c, source)
    source.power_on()
    c.start([source])
    await_copy(c, 1)
    if standby_machine(c) is not source:
        raise Failure(f"outcome 9: {source.name} hasn't become the standby")


def reboot_source(c: Cluster) -> None:
    """The shutdown itself must switch, and lose no row."""
    source, target = expendable_source(c), standby_machine(c)
    outages.shut_down(c, source)
    moves.check_runs_on(c, target)
    source.power_on()
    c.start([source])


def dead_standby(c: Cluster) -> None:
    """The same Pod must go on, and a Problem must open."""
    if standby_machine(c) is c.first:
        switch(c)
    machine, pod = standby_machine(c), c.get(f"pod {POD} -n shop")["status"]["containerStatuses"][0]["containerID"]
    machine.power_off()
    c.observers.stopped = frozenset()
    wait_for("outcome 9: a dead standby has no Problem", lambda: "StandbyAtRisk" in c.kubus("get problems -n shop", quiet=True).out)
    c.check_rows()
    if c.get(f"pod {POD} -n shop")["status"]["containerStatuses"][0]["containerID"] != pod:
        raise Failure("outcome 9: the death of the standby has stopped the database")
    machine.power_on()
    c.start([machine])


def expendable_source(c: Cluster) -> Machine:
    """The administrator and the writer need the first machine."""
    if restores.volume_machine(c) is c.first:
        switch(c)
    if c.is_automatic:
        await_armed(c)
    return restores.volume_machine(c)


class Failover:
    def __init__(self, c: Cluster):
        self.c, self.source, self.target, self.pair = c, expendable_source(c), standby_machine(c), read_pair(c)
        self.is_armed = c.is_armed()
        self.old_rows: frozenset[int] = frozenset()  # all that the source has acknowledged

    @contextlib.contextmanager
    def after_accident(self) -> Iterator[None]:
        c = self.c
        acknowledged = copies.record(self.source, self.pair)["copyTime"]
        yield
        self.old_rows |= c.writer.required()
        if self.is_armed:
            c.await_automatic_failover()
        else:
            wait_for("outcome 9: the copy of a silent source stays Current", lambda: read_pair(c)["status"]["phase"] == "Behind", 60)
            began = c.lab.now()
            c.kubus(f"node failover {self.source.name} --yes --timeout 3m")
            copies.accept_failover(c.writer, c.get("volumemoves -n shop")["items"], self.pair, acknowledged, began)
        moves.check_runs_on(c, self.target)
        print(f"    the failover from {self.source.name} to {self.target.name} has lost {len(self.old_rows - c.rows())} rows", flush=True)

    def check_old_database_is_off(self, since: float) -> None:
        if any(census.time > since and (pod.machine, pod.part) == (self.source.name, "database") for census in self.c.observers.censuses[:] for pod in census.running):
            raise Failure(f"outcome 9: the database has run on {self.source.name} after the failover")

    def check_set_aside(self) -> None:
        if missing := self.old_rows - copies.take_rows_set_aside(self.c.first, self.pair):
            raise Failure(f"outcome 9: {copies.set_aside_name(self.pair)} lacks {len(missing)} rows, from {min(missing)} to {max(missing)}")


def failover(c: Cluster) -> None:
    """The old machine first boots without a network."""
    with (one := Failover(c)).after_accident():
        one.source.power_off()
    since = c.lab.elapsed()
    one.source.power_on()
    one.source.set_cable("down")
    log = one.source.state / "logs/kubelet.log"
    earlier = log.stat().st_size if log.exists() else 0
    one.source.run("kubus", "up", "--wait", 0)
    wait_for("outcome 9: the old machine doesn't say why the database waits", lambda: b"confirms that it wasn't switched" in log.read_bytes()[earlier:])
    one.source.set_cable("up")
    c.start([one.source])
    one.check_set_aside()
    one.check_old_database_is_off(since)


def failover_cut_off(c: Cluster) -> None:
    """The old database goes on, and has a client on its side. Under a lease, that client must get no answer."""
    one = Failover(c)
    address = c.get(f"pod {POD} -n shop")["status"]["podIP"]
    with one.after_accident():
        one.source.is_started = False
        one.source.set_cable("down")
    insert = ("psql", f"host={address} user=vote dbname=postgres connect_timeout=3", "-c", f"insert into orders values ({CUT_OFF_ROW})")
    if not one.source.run(*insert, check=not one.is_armed).code:
        if one.is_armed:
            raise Failure("outcome 10: the old database acknowledges a row after the failover")
        one.old_rows |= {CUT_OFF_ROW}
    one.source.set_cable("up")
    c.start([one.source])
    wait_for("outcome 9: the old database doesn't stop", lambda: one.source.run("pgrep", "-x", "postgres", check=False, quiet=True).code, 30)
    one.check_set_aside()
    if CUT_OFF_ROW in c.rows():
        raise Failure("outcome 9: clients reach the old files")


def failover_and_replace(c: Cluster) -> None:
    """The old machine never returns. A new standby must appear by itself."""
    one = Failover(c)
    remove_node = credentials.removal(c, one.source, lambda: c.remove_lost(one.source.name))
    with one.after_accident():
        c.destroy(one.source)
    remove_node()
    c.import_images()
    c.add_members()
    if not c.joined:
        c.add_worker()


def failover_and_go_back(c: Cluster) -> None:
    """Restores the objects from before a failover that the old machine has missed. Its database must wait, until root overrules that as the message says."""
    one = Failover(c)
    backups.take(c)
    with one.after_accident():
        one.source.power_off()
    since = c.lab.elapsed()
    restores.restore_objects(c, c.backups[-1])
    one.source.power_on()
    c.start([one.source])
    files = wait_for("outcome 9: nothing says that the standby has the newer files",
                     lambda: re.findall(r"newer files.*?`touch (\S+)`", c.kubus(f"get pod {POD} -n shop -o json", quiet=True).out), 60)
    one.check_old_database_is_off(since)
    one.source.run("touch", files[0])
    c.writer.accept_loss(one.old_rows)  # root has chosen the old files
    moves.check_runs_on(c, one.source)
    restores.claim_to(c, c.backups[-1], one.source)
