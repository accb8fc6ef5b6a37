"""The steps in which machines stay off for a while, or run out of disk."""
import os
import shutil

import backups
import restores
from cluster import Cluster
from lab import Failure, Machine, wait_for
from sites import BLOG
from verdict import REPORTED_SECONDS

# Nodes leave a member without a leader after 10 seconds, and the kubelet measures its disk as often.
NOTICE_SECONDS = 15


def busy_machine(c: Cluster, among: list[Machine]) -> Machine:
    """Prefers a machine with the database or the blog: one that lacks a part of each site has nothing to prove."""
    names = {pod.machine for pod in c.observers.running() if pod.part != "web"}
    return c.random.choice([machine for machine in among if machine.name in names] or among)


def shut_down(c: Cluster, machine: Machine) -> None:
    c.down(machine)
    machine.power_off(synced=True)


def boot(c: Cluster, machine: Machine) -> None:
    machine.power_on()
    c.up(machine, "--wait", "0")
    c.fenced_survivor = None


def boot_in_any_order(c: Cluster, machines: list[Machine]) -> None:
    for machine in c.random.sample(machines, len(machines)):
        boot(c, machine)
        c.observers.settle()
    c.start(c.machines)


def cut_majority(c: Cluster) -> tuple[Machine, list[Machine]]:
    """Returns the member that survives, and the others."""
    survivor = busy_machine(c, c.members)
    others = [machine for machine in c.members if machine is not survivor]
    if c.is_automatic:  # a source that reaches neither its standby nor a majority is fenced
        c.observers.starved, c.observers.stopped = "database", c.observers.stopped | {"database"}
        c.fenced_survivor = survivor if survivor.name == c.volume[1] and not c.workers else None
    for machine in others:
        machine.power_off()
    c.observers.watch(NOTICE_SECONDS)
    return survivor, others


def lose_majority(c: Cluster) -> None:
    boot_in_any_order(c, cut_majority(c)[1])


def reboot_without_majority(c: Cluster) -> None:
    survivor, others = cut_majority(c)
    shut_down(c, survivor)
    boot(c, survivor)
    c.observers.settle()
    boot_in_any_order(c, others)


def recover_majority(c: Cluster) -> None:
    """Follows "The majority is lost" and "A machine has died". If a lost member had the database, the newest backup replaces that."""
    lost = list(c.peers)
    for machine in lost:
        c.destroy(machine)
    c.observers.watch(NOTICE_SECONDS)
    c.kubus("member recover --yes")
    c.fenced_survivor = None
    for machine in lost:
        c.remove_lost(machine.name)
    c.import_images()
    c.add_members()
    if c.volume[1] in [machine.name for machine in lost]:
        restores.claim_to(c, backups.restorable(c)[-1], c.random.choice(c.machines))


def cut_all(c: Cluster) -> None:
    for machine in c.machines:
        machine.power_off()
    boot_in_any_order(c, c.machines)


def long_outage(c: Cluster) -> None:
    """Unless the database fails over, the shop fails for long enough to need a report."""
    machine = restores.volume_machine(c)
    machine.power_off()
    c.observers.watch(REPORTED_SECONDS + NOTICE_SECONDS)
    boot_in_any_order(c, [machine])


def reboot_in_turn(c: Cluster) -> None:
    """With a majority and another node, the blog's only Pod must run elsewhere by the end of each shutdown."""
    for machine in c.random.sample(c.machines, len(c.machines)):
        visits = len(c.observers.visits[BLOG])
        shut_down(c, machine)
        if c.peers:
            wait_for(f"outcome 5: after the shutdown of {machine.name}, no other machine runs the blog",
                     lambda: any(pod.part in BLOG.parts and pod.machine in c.front().serving for pod in c.observers.running()), 5)
        c.observers.settle()
        machine.power_on()
        c.start([machine])
        c.observers.settle()
        c.lab.note(f"the reboot of {machine.name} has failed {sum(bool(visit.error) for visit in c.observers.visits[BLOG][visits:])} visits of the blog")


def full_disk(c: Cluster) -> None:
    """A file of the administrator takes all room, and is deleted. That is the entire repair."""
    machine = busy_machine(c, c.machines)
    c.lab.note(f"the disk of {machine.name} fills up")
    with (file := machine.disk / "download").open("wb") as ballast:
        try:
            os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(machine.disk).total)
        except OSError:
            pass  # ext4 keeps what it has allocated
    if (free := shutil.disk_usage(machine.disk).free) > 1 << 20:
        raise Failure(f"the disk of {machine.name} still has {free} bytes")
    c.observers.watch(NOTICE_SECONDS)
    file.unlink()
    c.lab.note(f"the disk of {machine.name} has room again")
