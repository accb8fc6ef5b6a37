"""Finds the settings in deployment files, and edits one of them as a person would: all other text stays."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import yaml  # type: ignore

Files = dict[str, str]  # texts by file name

# A chart's templates are its maker's, so its user edits only the values.
EDITABLE = ("compose.yaml", ".env", "values.yaml", "manifests.yaml")
# A line of an INI, YAML, PHP or env file, or an argument such as --port=80.
ASSIGNMENT = re.compile(r"""^[ \t]*(?P<name>[-$\w.]+)(?:[ \t]*=[ \t]*|:[ \t]+)["']?(?P<value>[^\s"'{\[][^\n"']*?)["']?[;,]?$""", re.M)
ARGUMENT = re.compile(r"(?P<name>[-\w.]+)=(?P<value>.+)")


@dataclass(frozen=True)
class Setting:
    file: str
    # The service of a Compose file, the section of a chart's values, or the name of an object. It is empty in an env file.
    owner: str
    # Identifies the setting, also after other edits.
    path: str
    name: str
    value: str
    offset: int


def read_files(folder: Path) -> Files:
    return {name: (folder / name).read_text() for name in EDITABLE if (folder / name).exists()}


def members(node: yaml.Node) -> dict[str, yaml.Node]:
    return {key.value: value for key, value in node.value} if isinstance(node, yaml.MappingNode) else {}


def scalars(node: yaml.Node, keys: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], yaml.ScalarNode]]:
    """Yields each scalar with the keys that lead to it. The key of an item in a list is its name, or else its index."""
    if isinstance(node, yaml.ScalarNode):
        yield keys, node
    elif isinstance(node, yaml.MappingNode):
        for key, value in members(node).items():
            yield from scalars(value, (*keys, key))
    else:
        for index, item in enumerate(node.value):
            fields = members(item)
            if "name" not in fields:
                yield from scalars(item, (*keys, str(index)))
                continue
            name = fields.pop("name").value
            for key, value in fields.items():
                yield from scalars(value, (*keys, name) if key == "value" else (*keys, name, key))


def assignments(file: str, owner: str, keys: tuple[str, ...], text: str, offset: int) -> Iterator[Setting]:
    seen: list[str] = []
    for match in ASSIGNMENT.finditer(text):
        name = match["name"]
        key = f"{name}#{seen.count(name) + 1}" if name in seen else name
        seen.append(name)
        yield Setting(file, owner, "/".join((*keys, key)), name, match["value"], offset + match.start("value"))


def settings_in_scalar(file: str, text: str, keys: tuple[str, ...], node: yaml.ScalarNode) -> Iterator[Setting]:
    owner = keys[0] if file == "values.yaml" or len(keys) == 1 else keys[1]
    start, end = node.start_mark.index, node.end_mark.index
    if node.style == "|":
        yield from assignments(file, owner, keys, text[start:end], start)
        return
    offset = text.find(node.value, start, end)
    if offset < 0 or not node.value:
        return
    if keys[-1].isdigit() and (argument := ARGUMENT.fullmatch(node.value)):
        yield Setting(file, owner, "/".join((*keys[:-1], argument["name"])), argument["name"], argument["value"], offset + argument.start("value"))
    else:
        yield Setting(file, owner, "/".join(keys), keys[-1], node.value, offset)


def settings_of(files: Files) -> list[Setting]:
    found: list[Setting] = []
    for file, text in files.items():
        if file == ".env":
            found += assignments(file, "", (file,), text, 0)
            continue
        for document in yaml.compose_all(text, yaml.CSafeLoader):
            fields = members(document)
            identity = (fields["kind"].value, members(fields["metadata"])["name"].value) if "kind" in fields else ()
            for keys, node in scalars(document, identity):
                found += settings_in_scalar(file, text, keys, node)
    return found


def line_of(files: Files, setting: Setting) -> tuple[int, int]:
    """Returns where the setting's line starts, and where the next one starts."""
    text = files[setting.file]
    return text.rfind("\n", 0, setting.offset) + 1, text.index("\n", setting.offset) + 1


@dataclass(frozen=True)
class Edit:
    setting: Setting
    # Without a value, the edit removes the setting's line.
    value: str | None
    # Replaces the value in the entire file, as a person does for a version or a password.
    everywhere: bool = False

    def __str__(self) -> str:
        change = "removed" if self.value is None else f"{self.setting.value!r} → {self.value!r}"
        return f"{self.setting.path}: {change}"

    def applied_to(self, files: Files) -> Files:
        setting = next(setting for setting in settings_of(files) if setting.path == self.setting.path)
        text = files[setting.file]
        if self.everywhere and self.value:
            return {**files, setting.file: text.replace(setting.value, self.value)}
        start, end = line_of(files, setting) if self.value is None else (setting.offset, setting.offset + len(setting.value))
        return {**files, setting.file: text[:start] + (self.value or "") + text[end:]}
