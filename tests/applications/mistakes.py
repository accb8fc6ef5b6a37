"""Derives mistakes and harmless edits from deployment files. No rule here is about one application."""

import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass

import yaml  # type: ignore

from .application import Application
from .settings import Edit, Files, Setting, line_of, settings_of
from .values import scaled, wrong_values

# The API refuses most edits of these, and the others only change how long something takes.
STRUCTURE = re.compile(r"^(volumes|PersistentVolumeClaim)/|/(apiVersion|kind|metadata|matchLabels|volumeClaimTemplates|accessModes|strategy|serviceName"
                       r"|pathType|requests|persistence|depends_on|restart)(/|$)|(Seconds|Threshold)$|/healthcheck/(?!test)|/test/0$")
MEMORY_LIMIT = re.compile(r"/(limits/memory|mem_limit)$")
CPU_LIMIT = re.compile(r"/(limits/cpu|cpus)$")
LOG_LEVEL = re.compile(r"(log.*level|/level)$", re.I)
PASSWORD = re.compile(r"(password|passwd|secret|token|[a-z]_?key)$", re.I)
TIME_ZONES = ("UTC", "Europe/Berlin", "America/Chicago", "Asia/Tokyo")
LOG_LEVELS = {"info": "warn", "warn": "info", "INFO": "WARN", "WARN": "INFO"}


@dataclass(frozen=True)
class Mistake:
    kind: str
    edit: Edit
    # Another version may migrate the data, so the installation isn't used again.
    spoils: bool = False

    def __str__(self) -> str:
        return str(self.edit)


def other_images(application: Application, reference: str) -> Iterator[tuple[str, bool]]:
    """Yields other versions of the image, and whether each one exists."""
    name, _, version = reference.rpartition(":")
    yield f"{name}:v{version}", False
    for image in application.images:
        if image.reference.startswith(f"{name}:") and image.version != version:
            yield image.reference, True


def can_remove(files: Files, setting: Setting, neighbours: list[Setting]) -> bool:
    """Returns whether the setting has a line of its own, without which the file is still YAML."""
    start, end = line_of(files, setting)
    if next(other for other in neighbours if other.file == setting.file and start <= other.offset < end) != setting:
        return False
    line = files[setting.file][start:end].strip()
    if not line.startswith("- {name:") and any(other.file == setting.file and setting.offset < other.offset < end for other in neighbours):
        return False
    try:
        settings_of(Edit(setting, None).applied_to(files))
    except yaml.YAMLError:
        return False
    return True


def wrong_settings(application: Application, setting: Setting, dependency: bool) -> Iterator[Mistake]:
    if setting.name == "image":
        for image, exists in other_images(application, setting.value):
            yield Mistake("changed dependency" if dependency else "wrong version", Edit(setting, image, everywhere=True), spoils=exists)
    elif MEMORY_LIMIT.search(setting.path):
        yield from (Mistake("limit", Edit(setting, scaled(setting.value, factor))) for factor in (0.1, 0.04))
    elif CPU_LIMIT.search(setting.path):
        yield Mistake("limit", Edit(setting, scaled(setting.value, 0.01)))
    else:
        if PASSWORD.search(setting.name) and not setting.value.startswith("$") and "/valueFrom/" not in setting.path:
            yield Mistake("rotated password", Edit(setting, "x" + hashlib.sha256(setting.value.encode()).hexdigest()[:15], everywhere=True))
        for value in wrong_values(setting.name, setting.value):
            yield Mistake("changed dependency" if dependency else "wrong value", Edit(setting, value))


def mistakes_in(application: Application, files: Files) -> list[Mistake]:
    settings = settings_of(files)
    dependencies = {setting.owner for setting in settings if setting.name == "image"} - {application.name}
    found: list[Mistake] = []
    for setting in settings:
        if STRUCTURE.search(setting.path) or LOG_LEVEL.search(setting.path) or setting.name == "TZ":
            continue
        dependency = setting.owner in dependencies
        found += wrong_settings(application, setting, dependency)
        optional = setting.name == "image" or MEMORY_LIMIT.search(setting.path) or CPU_LIMIT.search(setting.path)
        if not optional and can_remove(files, setting, settings):
            found.append(Mistake("changed dependency" if dependency else "missing value", Edit(setting, None)))
    # Of the mistakes that give the same files, the first stays.
    by_result = {str(mistake.edit.applied_to(files)): mistake for mistake in reversed(found)}
    by_result.pop(str(files), None)
    return [mistake for mistake in found if mistake in by_result.values()]


def harmless_edits(files: Files) -> list[Edit]:
    """Returns edits that should do no harm. An incident's repair keeps them, which proves it."""
    edits = []
    for setting in settings_of(files):
        if setting.name == "TZ":
            edits.append(Edit(setting, TIME_ZONES[(TIME_ZONES.index(setting.value) + 1) % len(TIME_ZONES)]))
        elif LOG_LEVEL.search(setting.path) and setting.value in LOG_LEVELS:
            edits.append(Edit(setting, LOG_LEVELS[setting.value]))
        elif MEMORY_LIMIT.search(setting.path):
            edits.append(Edit(setting, scaled(setting.value, 1.05)))
    return edits
