"""The table of all steps. A new command of Kubus needs a function, and a row here."""
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

import backups
import changes
import credentials
import destination
import machines
import moves
import neighbour
import outages
import restores
import snapshots
import standbys
from cluster import Cluster
from sites import ALL_PARTS, SHOP

DATABASE = frozenset({"database"})


class Step(NamedTuple):
    run: Callable[[Cluster], object]
    possible: Callable[[Cluster], object]
    weight: int = 2
    stops: frozenset[str] = frozenset()  # the parts that the administrator stops or removes, so their absence is an excuse


def always(_: Cluster) -> bool:
    return True


def serving(c: Cluster) -> bool:
    return c.deletion is None


def backed_up(c: Cluster) -> bool:
    return bool(backups.restorable(c))


def on_joined(c: Cluster) -> bool:
    return serving(c) and c.volume[1] != c.first.name


def on_worker(c: Cluster) -> bool:
    """The cuts in a move need the only controllers, to hold it."""
    return on_joined(c) and not c.is_replicated


def pooled(c: Cluster) -> bool:
    return c.has_pools and serving(c)


def copied(c: Cluster) -> bool:
    return c.has_standby and serving(c) and bool(c.joined)


def replicated(c: Cluster) -> bool:
    return c.is_replicated


def rotate_ca(c: Cluster) -> None:
    credentials.end(c, credentials.administrator(c, "rotate ca", "rotate drop-old ca --yes"))
    c.save_keys()  # the manual requests that after each drop and revocation


def rotate_service_account_key(c: Cluster) -> None:
    credentials.end(c, credentials.service_account(c, "rotate service-account-key", "rotate drop-old service-account-key --yes --now"))
    c.save_keys()


def revoke(c: Cluster) -> None:
    (c.lab.work / "leaked.yaml").write_bytes((c.first.state / "kubeconfig").read_bytes())
    credentials.end(c, credentials.administrator(c, f"revoke {c.lab.work}/leaked.yaml"))
    c.save_keys()


STEPS = {
    "backup": Step(destination.backup, always, 3),
    "backup-keep": Step(destination.backup_and_rotate, serving),
    "backup-objects": Step(destination.backup_objects, always),
    "schedule": Step(destination.schedule, lambda c: serving(c) and not c.scheduled, 4),
    "destination-full": Step(destination.full, serving, 1),
    "destination-gone": Step(destination.gone, serving, 1),
    "destination-damaged": Step(destination.damaged, serving, 1),
    "restore-claim": Step(restores.one_claim, lambda c: serving(c) and backed_up(c), 3, stops=DATABASE),
    "go-back": Step(restores.go_back, restores.same_volume, 4, stops=ALL_PARTS),
    "go-back-with-files": Step(restores.go_back_with_files, backed_up, 3, stops=ALL_PARTS),
    "go-back-days-later": Step(restores.go_back_days_later, lambda c: backed_up(c) and c.days, stops=ALL_PARTS),
    "new-machines": Step(restores.new_machines, backed_up, stops=ALL_PARTS),
    "trial": Step(restores.trial, lambda c: backed_up(c) and "--trial" in c.help),
    "release-and-undo": Step(changes.release_and_undo, serving, 1),
    "guard": Step(changes.guarded_bad_release, serving, stops=DATABASE),
    "overlapping-guards": Step(changes.overlapping_guards, serving, stops=DATABASE),
    "change-settings": Step(changes.change_settings, always, 3),
    "delete-claim": Step(changes.delete_claim, serving, 1, stops=DATABASE),
    "delete-namespace": Step(changes.delete_namespace, serving, 1, stops=SHOP.parts),
    "prune-claim": Step(changes.prune_claim, serving, 1, stops=DATABASE),
    "undo-deletion": Step(changes.undo_deletion, lambda c: c.deletion, 16, stops=SHOP.parts),
    "join": Step(machines.join, lambda c: len(c.workers) < 2 and len(c.machines) < 4, 3),
    "drain": Step(machines.drain, serving, 1),
    "remove-machine": Step(machines.remove, lambda c: serving(c) and c.joined, stops=DATABASE),
    "lose-machine": Step(machines.lose, lambda c: serving(c) and c.joined and backed_up(c), stops=DATABASE),
    "move": Step(moves.move, lambda c: serving(c) and c.joined, 4, stops=DATABASE),
    "move-and-undo": Step(moves.move_and_undo, lambda c: serving(c) and c.joined, stops=DATABASE),
    "move-and-go-back": Step(moves.move_and_go_back, lambda c: serving(c) and c.joined, stops=ALL_PARTS),
    "retire": Step(moves.retire, on_joined, 1, stops=DATABASE),
    "retire-cut": Step(moves.retire_with_power_cut, on_worker, stops=DATABASE),
    # Only for --do.
    **{f"retire-cut-{role}-{moment}": Step(partial(moves.retire_with_power_cut, role=role, moment=moment), on_worker, 0, DATABASE)
       for role in moves.ROLES for moment in moves.MOMENTS},
    "down-up": Step(machines.down_and_up, always, 1),
    "days": Step(machines.days, lambda c: c.days, 3),
    "power-cut": Step(machines.power_cut, always),
    "power-cut-in-backup": Step(machines.power_cut_in_backup, serving, 1),
    "lose-majority": Step(outages.lose_majority, replicated, 5),
    "reboot-without-majority": Step(outages.reboot_without_majority, replicated, 3),
    "recover-majority": Step(outages.recover_majority, lambda c: replicated(c) and serving(c) and backed_up(c), stops=DATABASE),
    "boot-in-any-order": Step(outages.cut_all, always, 5),
    "long-outage": Step(outages.long_outage, serving, 4),
    "reboot-in-turn": Step(outages.reboot_in_turn, always, 4),
    "full-disk": Step(outages.full_disk, serving, stops=DATABASE),  # PostgreSQL ends when it can't write its log
    "neighbour-wrong-key": Step(neighbour.wrong_key, always),
    "neighbour-odd-objects": Step(neighbour.odd_objects, always, 3),
    "neighbour-fills-volume": Step(partial(neighbour.fill_disk, claim=True), serving, 1),
    "neighbour-fills-container": Step(partial(neighbour.fill_disk, claim=False), serving, 1),
    "rotate-secrets": Step(lambda c: c.kubus("secrets rotate"), always),
    "rotate-ca": Step(rotate_ca, always, 1),
    "rotate-service-account-key": Step(rotate_service_account_key, always, 1),
    "replace-backup-key": Step(destination.replace_key, lambda c: serving(c) and backed_up(c) and "--replace-key" in c.help, 1),
    "revoke": Step(revoke, always, 1),
    "delete-user": Step(lambda c: credentials.end_and_replace(c, credentials.user), always),
    "delete-token": Step(lambda c: credentials.end_and_replace(c, credentials.join_token), always, 1),
    "snapshot": Step(snapshots.take, pooled, 6),
    "revert": Step(snapshots.revert, pooled, 4, stops=DATABASE),
    "undo-revert": Step(snapshots.undo_revert, lambda c: pooled(c) and snapshots.set_aside(c), 6, stops=DATABASE),
    "revert-cut": Step(snapshots.revert_with_power_cut, pooled, stops=DATABASE),
    **{f"revert-cut-{moment}": Step(partial(snapshots.revert_with_power_cut, moment=moment), pooled, 0, DATABASE) for moment in snapshots.MOMENTS},
    "full-pool": Step(snapshots.full_pool, pooled, 1, stops=DATABASE),
    "neighbour-fills-quota": Step(neighbour.fill_quota, pooled, 6),
    # A scheduled backup of the plain claim would lack the recipe.
    "convert": Step(snapshots.convert, lambda c: pooled(c) and not c.scheduled, 10, stops=DATABASE),
    "convert-cut": Step(snapshots.convert_with_power_cut, lambda c: pooled(c) and not c.scheduled, 3, stops=DATABASE),
    "switch": Step(standbys.switch, copied, 6, stops=DATABASE),
    "switch-and-reboot": Step(standbys.switch_and_reboot, copied, 6, stops=DATABASE),
    "reboot-source": Step(standbys.reboot_source, lambda c: copied(c) and c.is_automatic and c.is_armed(), 6, stops=DATABASE),
    "dead-standby": Step(standbys.dead_standby, copied, 4, stops=DATABASE),
    "failover": Step(standbys.failover, copied, 6, stops=DATABASE),
    "failover-cut-off": Step(standbys.failover_cut_off, copied, 6, stops=DATABASE),
    "failover-and-replace": Step(standbys.failover_and_replace, copied, 4, stops=DATABASE),
    # After a restore, the other members join again as new machines.
    "failover-and-go-back": Step(standbys.failover_and_go_back, lambda c: copied(c) and not replicated(c), 4, stops=ALL_PARTS),
}
REQUIRED_WITH_POOLS = ("backup", "revert-cut", "full-pool")
REQUIRED_WITH_STANDBYS = (("failover-and-replace", "revert-cut"), ("failover", "full-pool"), ("failover-cut-off", "go-back"),
                          ("failover", "switch-and-reboot"), ("failover-cut-off", "dead-standby"))
STEPS_WITH_LONE_BOOTS = ("boot-in-any-order", "reboot-without-majority")
STEPS_WITH_DAYS = ("days", "go-back-days-later")


def required_steps(c: Cluster, seed: int) -> tuple[str, ...]:
    if c.has_standby:
        return REQUIRED_WITH_STANDBYS[seed % len(REQUIRED_WITH_STANDBYS)]
    return REQUIRED_WITH_POOLS if c.has_pools else ()


def stopped_parts(c: Cluster, name: str) -> frozenset[str]:
    """After a boot, a database with a standby waits until another machine confirms its files."""
    return DATABASE if c.has_standby and name in STEPS_WITH_LONE_BOOTS else STEPS[name].stops
