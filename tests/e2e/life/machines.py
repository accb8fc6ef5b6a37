"""The procedures that add, remove, stop and start machines."""
from concurrent.futures import ThreadPoolExecutor

import backups
import changes
import credentials
import restores
from cluster import Cluster
from lab import Machine, wait_for


def join(c: Cluster) -> None:
    c.add_worker()
    if not c.deletion:
        changes.restart_pod(c)  # a Pod that can no longer be placed shows that only now


def drain(c: Cluster) -> None:
    c.kubus(f"drain {c.volume[1]} --ignore-daemonsets --timeout 2m")
    c.kubus(f"uncordon {c.volume[1]}")


def other_than(c: Cluster, machine: Machine) -> Machine:
    return c.random.choice([other for other in c.machines if other is not machine])


def remove(c: Cluster) -> None:
    """The database moves first, by a backup that is taken while it is stopped, so no row may be lost."""
    machine = c.random.choice(c.joined)
    if machine in c.peers:
        c.add(c.peers)  # its successor
    if machine.name == c.volume[1]:
        restores.claim_to(c, backups.take_stopped(c), other_than(c, machine))
    dismiss(c, machine)


def dismiss(c: Cluster, machine: Machine) -> None:
    credentials.removal(c, machine, lambda: c.kubus(f"node remove {machine.name} --ignore-daemonsets --timeout 2m"))()
    c.destroy(machine)
    c.delete_orphaned_pods()


def lose(c: Cluster) -> None:
    """A machine is destroyed. If it had the database, an automatic failover or the newest backup replaces that."""
    machine = c.random.choice(c.joined)
    remove_node = credentials.removal(c, machine, lambda: c.remove_lost(machine.name))
    fails_over = machine.name == c.volume[1] and c.is_armed()
    c.destroy(machine)
    if fails_over:
        c.await_automatic_failover()
        c.check_rows()
    c.observers.settle()
    remove_node()
    c.import_images()  # the machine may have had the only copy
    c.add_members()
    if machine.name == c.volume[1]:
        restores.claim_to(c, backups.restorable(c)[-1], other_than(c, machine))


def down_and_up(c: Cluster) -> None:
    c.stop(c.machines)
    c.start(c.machines)


def days(c: Cluster) -> None:
    if c.scheduled:
        backups.check_before_rotation(c)
    c.stop(c.machines)
    c.pass_days()
    before = backups.schedule_log(c)
    c.start(c.machines)
    backups.await_schedule(c, before)


def cut_power(c: Cluster) -> list[Machine]:
    chosen = c.random.choice([c.machines, *([machine] for machine in c.machines)])
    for machine in chosen:
        machine.power_off()
    for machine in chosen:
        machine.power_on()
    return chosen


def power_cut(c: Cluster) -> None:
    c.start(cut_power(c))


def power_cut_in_backup(c: Cluster) -> None:
    """The power fails once PostgreSQL writes its copy, or restic reads a snapshot. The next backup must work."""
    machine = restores.volume_machine(c)
    copy = machine.state / "kubelet/volumes" / c.volume[0] / "postgres/pgsql_tmp.kubus-backup"
    with ThreadPoolExecutor() as pool:
        attempt = pool.submit(backups.take, c, check=False)
        wait_for("the backup doesn't begin", lambda: attempt.done() or copy.exists() or c.has_pools and not machine.run("pgrep", "-f", "[r]estic.* backup ", check=False, quiet=True).code)
        c.start(cut_power(c))
        attempt.result()
    c.check_rows()
    backups.take(c)
