"""The procedures that restore a backup."""
import shutil

import backups
import credentials
from backups import Backup
from cluster import Cluster, Deletion
from database import CLAIM
from lab import Machine


def claim_to(c: Cluster, backup: Backup, machine: Machine) -> None:
    """Follows "Restore one claim"."""
    c.stop_database()
    if machine.name != c.volume[1]:
        c.allow_pods_on(machine)
    backups.restore_files(c, backup, f"--claim {CLAIM} -n shop --replace --node {machine.name}")


def volume_machine(c: Cluster) -> Machine:
    return next(machine for machine in c.machines if machine.name == c.volume[1])


def one_claim(c: Cluster) -> None:
    claim_to(c, c.random.choice(backups.restorable(c)), volume_machine(c))


def trial(c: Cluster) -> None:
    """Runs beside the live cluster, whose rows are checked after this step as after any other."""
    backups.try_out(c, c.random.choice(backups.restorable(c)), c.first)


def repair_nodes(c: Cluster, output: str) -> None:
    """Makes the restored cluster's nodes those that exist now. `output` is what the restore and the start have printed."""
    credentials.end_listed(c, output)
    credentials.check(c)  # before the removals below hide a revived machine
    nodes = c.names("nodes")
    for name in sorted(set(nodes) - {machine.name for machine in c.machines}):
        c.remove_lost(name)
    for machine in c.peers:  # the first machine has become the only member
        if machine.name in nodes:
            c.kubus(f"node remove {machine.name} --lost")
        c.join(machine)
    for machine in c.workers:
        if not c.knows_join_of(machine):
            c.down(machine, "--force")
            if machine.name in nodes:
                c.kubus(f"node remove {machine.name} --lost")
            c.join(machine)
    c.delete_orphaned_pods()  # the restore omits machines that were removed after the backup
    c.import_images()


def restore_objects(c: Cluster, backup: Backup, days_pass: bool = False) -> str:
    """Follows "Go back on the same machines", and returns what the commands print."""
    if days_pass:
        c.stop(c.machines)
        c.pass_days()
    else:
        c.stop(c.members)
    if backup.volume != c.volume:
        c.writer.accept_loss(frozenset())  # until the caller restores the files, which requires the backup's rows again
    before = backups.schedule_log(c)
    output = c.kubus(f"restore {backup.path} --replace").text + c.up(c.first).text
    if days_pass:
        c.start([machine for machine in c.workers if c.knows_join_of(machine)])  # the others join again
    repair_nodes(c, output)
    if days_pass:
        backups.await_schedule(c, before)  # an administrator is slower than the schedule
    return output


def same_volume(c: Cluster) -> list[Backup]:
    """Returns the backups whose objects refer to the database's present files."""
    return [] if c.files_expired() else [backup for backup in backups.listed(c) if backup.volume == c.volume]


def go_back(c: Cluster) -> None:
    """Changes no files, so all rows must stay. If the backup has the claim as deleted, a later undo must find them."""
    backup = c.random.choice(same_volume(c))
    restored_at = c.lab.now()
    output = restore_objects(c, backup)
    c.deletion = backup.deletion and Deletion(backup.deletion.target, restored_at, "Data: " in output)


def all_claims(c: Cluster, backup: Backup) -> None:
    c.deletion = None
    c.stop_database()
    # The claim moves unless its node in the backup still exists.
    volume = c.get(f"pv {c.get(f'pvc {CLAIM} -n shop')['spec']['volumeName']}")
    node = volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]
    old = next(iter(node.values()))[0]["values"][0]
    move = ""
    if old not in [machine.name for machine in c.machines]:
        c.allow_pods_on(c.machines[-1])
        move = f"--node {old}={c.machines[-1].name}"
    backups.restore_files(c, backup, f"--volumes --replace {move}")


def go_back_with_files(c: Cluster) -> None:
    backup = c.random.choice(backups.restorable(c))
    restore_objects(c, backup)
    all_claims(c, backup)


def go_back_days_later(c: Cluster) -> None:
    """Restores the oldest backup when the schedule is overdue: it is the next one that --keep would delete."""
    backups.check_before_rotation(c)
    backup = backups.restorable(c)[0]
    restore_objects(c, backup, days_pass=True)
    if c.scheduled and backup.volume == c.volume and not c.deletion:
        # The schedule's attempt fails while the database starts. This stands in for its retry, which is minutes away.
        backups.take_stopped(c, f"--keep {backups.KEEP}")
    all_claims(c, backup)


def new_machines(c: Cluster) -> None:
    """All machines are destroyed. Only the destination, the saved keys and the images' archives remain."""
    backup = backups.restorable(c)[-1]
    for machine in c.machines:
        machine.destroy()
    for credential in c.ended:
        credential.unknown_to_keys |= credential.ended_at > c.keys_saved_at
    c.first, c.peers, c.workers, c.scheduled = c.lab.new_machine(), [], [], False
    keys = f"--keys {c.safe}" if "--keys" in c.help else ""
    if not keys:
        shutil.copytree(c.safe, c.first.state / "pki")
    output = c.kubus(f"restore {backup.path} {keys}").text + c.up(c.first, *c.up_options()).text
    if c.random.random() < 0.5:
        c.add_worker()
    repair_nodes(c, output)
    c.add_members()
    all_claims(c, backup)
    c.kubus("backup --every off")  # ends the Problems of the old schedule
