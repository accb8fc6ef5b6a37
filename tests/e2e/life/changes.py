"""The procedures that change the application's objects: releases, guards, deletions and undo."""
from concurrent.futures import ThreadPoolExecutor

import backups
import restores
from cluster import Cluster, Deletion
from database import CLAIM, POD, WORKLOAD, manifests
from lab import Failure, Result, wait_for

PRUNE = "--prune -l app=shop"
REVERTED = 3  # the exit code of a guarded command


def restart_pod(c: Cluster) -> None:
    c.kubus(f"delete pod {POD} -n shop --ignore-not-found")


def release_and_undo(c: Cluster) -> None:
    c.apply(manifests(c.has_pools, release=str(c.random.getrandbits(32))), PRUNE)
    c.kubus(f"rollout status {WORKLOAD} -n shop --timeout 90s")
    c.kubus(f"undo {WORKLOAD} -n shop --yes")
    c.kubus(f"rollout status {WORKLOAD} -n shop --timeout 90s")


def guarded_bad_release(c: Cluster) -> None:
    """The release crashes, and has another name for the claim, so --prune would delete the database's claim."""
    result = c.apply(manifests(c.has_pools, claim="renamed", crashes=True), f"{PRUNE} --guard 2m", check=False)
    if result.code != REVERTED:
        raise Failure(f"outcome 4: the guard doesn't revert a release that crashes: {result.text}")
    c.check_rows()
    c.kubus("delete pvc renamed -n shop --ignore-not-found")


def overlapping_guards(c: Cluster) -> None:
    """A release that crashes follows a good one within its guard. The good one must stay as a whole."""
    good = str(c.random.getrandbits(32))
    with ThreadPoolExecutor() as background:
        first = background.submit(c.apply, manifests(c.has_pools, release=good), f"{PRUNE} --guard 30s", check=False)
        wait_for("the first guard doesn't watch", lambda: "Watching" in c.kubus("get guards -n shop").out)
        c.kubus(f"rollout status {WORKLOAD} -n shop --timeout 90s")
        second = c.apply(manifests(c.has_pools, claim="renamed", crashes=True), f"{PRUNE} --guard 30s", check=False)
        if (first.result().code, second.code) != (0, REVERTED):
            raise Failure(f"outcome 4: the guards don't keep the good release alone: {first.result().text}{second.text}")
    if good not in c.kubus(f"get {WORKLOAD} -n shop -o json").out:
        raise Failure("outcome 4: the good release is gone")
    c.check_rows()
    c.kubus("delete pvc renamed -n shop --ignore-not-found")


def change_settings(c: Cluster) -> None:
    """One change restarts the store and stays. The first machine refuses another one, which is then undone."""
    def change(fields: str, state: str) -> None:
        c.apply(f"{{apiVersion: kubus.io/v1, kind: ClusterSettings, metadata: {{name: cluster}}, spec: {{{fields}}}}}", "--force-conflicts")
        wait_for(f"the settings aren't {state}", lambda: has_state(state))

    def has_state(state: str) -> bool:
        settings = c.get("clustersettings cluster")
        reached = {one["name"] for one in settings["status"]["machines"] if (one["state"], one["observedGeneration"]) == (state, settings["metadata"]["generation"])}
        return c.first.name in reached if state == "Refused" else reached == {machine.name for machine in c.members}

    size = f"keepMiB: {c.random.randint(5000, 9000)}"
    change(size, "Current")
    key = c.first.state / "pki/ca.key"  # a new name needs it
    away = key.rename(c.first.disk / "ca.key")
    change(f"{size}, apiNames: [api.example.com]", "Refused")
    c.kubus("undo clustersettings/cluster --yes")
    wait_for("the refusal outlasts its undo", lambda: has_state("Current"))
    away.rename(key)


def deleted(c: Cluster, target: str, result: Result) -> None:
    announced = any(line.startswith("Data: ") and f"pvc/{CLAIM}" in line for line in result.text.splitlines())
    c.deletion = Deletion(target, c.lab.now(), announced)
    wait_for("the claim isn't deleted", lambda: CLAIM not in c.names("pvc -A"))


def delete_claim(c: Cluster) -> None:
    deleted(c, f"pvc/{CLAIM} -n shop", c.kubus(f"delete {WORKLOAD} pvc/{CLAIM} -n shop"))


def delete_namespace(c: Cluster) -> None:
    deleted(c, "namespace/shop", c.kubus("delete namespace shop"))


def prune_claim(c: Cluster) -> None:
    deleted(c, f"pvc/{CLAIM} -n shop", c.apply(manifests(c.has_pools, with_database=False), PRUNE))


def undo_deletion(c: Cluster) -> None:
    """All rows must return, unless the files have expired and the deletion has announced that."""
    assert c.deletion
    expired, announced = c.files_expired(), c.deletion.announced
    c.kubus(f"undo {c.deletion.target} --yes", check=False)  # it ends with 1 if files can't return
    c.deletion = None
    if c.writer.required() - c.rows():
        if not expired:
            raise Failure("outcome 1: the files of the deleted claim are gone before the time for which they are kept")
        if not announced:
            raise Failure("outcome 1: the files of the deleted claim are gone, and no command has announced that")
        c.writer.accept_loss(frozenset())
        c.check_rows()
        if candidates := backups.restorable(c):
            restores.claim_to(c, candidates[-1], restores.volume_machine(c))
