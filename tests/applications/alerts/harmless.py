"""Commands that work, and must cause no alarm."""

import random
import time
from collections.abc import Callable

from ..accidents import pod_of
from ..application import Application
from ..browser import Browser
from ..commands import BIN, within
from ..installation import name_of
from ..live_site import Site
from ..mistakes import harmless_edits
from ..servers.images import POSTGRES

# How long the user waits between two commands that belong together.
PAUSE_SECONDS = (5, 20)


def main_workload(site: Site) -> str:
    return f"deployment/{site.installation.application.name}"


def compose(site: Site, command: str) -> None:
    site.installation.as_user(BIN / "kubus", "compose", command, "-p", site.installation.application.name)


def release(site: Site, chance: random.Random) -> None:
    edit = chance.choice(harmless_edits(site.sound_files))
    site.sound_files = edit.applied_to(site.sound_files)
    site.installation.deploy(str(edit), site.sound_files)


def restart(site: Site, _: random.Random) -> None:
    site.installation.as_user("kubectl", "rollout", "restart", main_workload(site))


def restart_database(site: Site, _: random.Random) -> None:
    database = next(workload for workload in site.installation.workloads() if workload["metadata"]["name"] == "db")
    site.installation.as_user("kubectl", "rollout", "restart", name_of(database))


def scale(site: Site, chance: random.Random, replicas: int) -> None:
    site.installation.as_user("kubectl", "scale", main_workload(site), f"--replicas={replicas}")
    within(site.rollout_seconds, site.is_rolled_out)
    time.sleep(chance.uniform(*PAUSE_SECONDS))
    site.installation.as_user("kubectl", "scale", main_workload(site), "--replicas=1")


def down_and_up(site: Site, chance: random.Random) -> None:
    compose(site, "down")
    time.sleep(chance.uniform(*PAUSE_SECONDS))
    compose(site, "up")


def reinstall(site: Site, chance: random.Random) -> None:
    """Helm deletes only some claims. So the user deletes the others, and sets the site up again."""
    installation, application = site.installation, site.installation.application
    installation.as_user("helm", "uninstall", application.name, "--wait")
    installation.as_user("kubectl", "delete", "persistentvolumeclaims", "--all")
    site.visitor.first_note = None
    time.sleep(chance.uniform(*PAUSE_SECONDS))
    installation.as_user("helm", "install", application.name, ".", "--wait")
    within(20, site.is_routed)
    if application.set_up:
        application.set_up(Browser(application.url, patience=120))


def delete_pod(site: Site, chance: random.Random) -> None:
    pod = pod_of(site.installation, chance.choice(site.installation.workloads()))
    site.installation.as_user("kubectl", "delete", "pod", pod["metadata"]["name"])


def commands_for(application: Application) -> dict[str, Callable[[Site, random.Random], None]]:
    commands: dict[str, Callable[[Site, random.Random], None]] = {
        "harmless release": release,
        "rollout restart": restart,
        "scale up and down": lambda site, chance: scale(site, chance, 2),
        "scale to zero and back": lambda site, chance: scale(site, chance, 0),
        "delete a Pod": delete_pod,
    }
    if POSTGRES[0] in application.images:
        commands["rollout restart of the database"] = restart_database
    if application.tool == "compose":
        commands |= {"compose down and up": down_and_up, "compose restart": lambda site, _: compose(site, "restart")}
    if application.tool == "helm":
        commands["helm uninstall and install"] = reinstall
    return commands
