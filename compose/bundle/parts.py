"""Knows which part each file of the archive is from, and writes the list of parts with their versions, licences and sources."""
import re
import shutil
from dataclasses import dataclass, field
from pathlib import Path

INTRODUCTION = """# The parts of Kubus {version}

Kubus itself is under the licence [Apache-2.0](LICENSE). It comes with the parts below, which are unchanged except for the paths by which programs find their libraries.
libnftables also loads a small library of Kubus, which keeps its sets readable for earlier versions.
lego is built without coloured logs and its providers for DNS and S3, and rclone without some backends and commands.
containerd starts fewer processes to stop a container, and reads the list of mounts less often. Its shim runs Go code on one thread at a time instead of four.
The manual has scripts and styles of Sphinx and Furo, adapted to work without a web server and to search for numbers.
The folder `licenses` has the terms and authors of each. The table names only the main licence.

| Part | Version | Licence | Source |
|---|---|---|---|
"""
# The packages whose templates, scripts and styles compose/site copies.
IN_MANUAL = ["furo", "libjs-jquery", "libjs-sphinxdoc", "libjs-underscore", "node-normalize.css", "python3-pygments", "sphinx-basic-ng"]


class PartsError(Exception):
    pass


@dataclass
class Part:
    version: str
    source: str
    terms: list[Path] = field(default_factory=list)  # the files with its licences
    modules: list[str] = field(default_factory=list)  # the Go modules that it contains, with their versions


def debian_packages(root: Path) -> dict[str, dict[str, str]]:
    """Returns the fields of each package that is installed or unpacked there."""
    paragraphs = (root / "var/lib/dpkg/status").read_text().split("\n\n")
    packages = [dict(re.findall(r"^(\S+): (.*)", paragraph, re.MULTILINE)) for paragraph in paragraphs]
    return {fields["Package"]: fields for fields in packages if fields and fields.get("Status", "installed").endswith("installed")}


class Origins:
    """A part is Kubus, a source package of Debian, or a Go program with all its modules."""

    def __init__(self, sysroot: Path, go_modules: Path, licences: Path) -> None:
        self.sysroot = sysroot
        self.packages = debian_packages(sysroot)
        self.licences = dict(line.split(maxsplit=1) for line in licences.read_text().splitlines() if line and line[0] != "#")
        self.parts: dict[str, Part] = {}
        self.noted: dict[Path, str] = {}
        self.owners: dict[str, str] = {}
        for listing in (sysroot / "var/lib/dpkg/info").glob("*.list"):
            # Packages may name /lib where the files are in /usr/lib.
            self.owners.update(dict.fromkeys((line.removeprefix("/usr").rstrip("/") for line in listing.read_text().splitlines()), listing.stem.split(":")[0]))
        for line in dict.fromkeys(go_modules.read_text().splitlines()):
            self.add_go_module(*line.split(maxsplit=3))

    def add_go_module(self, program: str, module: str, version: str, folder: str) -> None:
        part = self.parts.setdefault(program, Part(version, f"the Go module `{module}`"))
        terms = [file for file in Path(folder).iterdir() if re.match("licen[cs]e|copying|notice", file.name, re.IGNORECASE) and file.is_file()]
        if not terms:
            raise PartsError(f"the Go module {module} in {program} has no licence")
        part.terms += sorted(terms)
        part.modules.append(f"{module} {version}")

    def add_package(self, name: str, root: Path, fields: dict[str, str]) -> str:
        source, _, version = fields.get("Source", name).partition(" ")
        version = version.strip("()") or fields["Version"]
        self.parts.setdefault(source, Part(version, f"Debian's source package `{source}`", [root / "usr/share/doc" / name / "copyright"]))
        return source

    def debian_part(self, file: Path) -> str:
        """Returns the part that a file of the sysroot belongs to."""
        path = "/" + str(file.resolve().relative_to(self.sysroot.resolve()))
        name = self.owners.get(path.removeprefix("/usr"))
        if name is None:
            raise PartsError(f"{file} is from no package of Debian")
        return self.add_package(name, self.sysroot, self.packages[name])

    def note(self, target: Path, part: str) -> None:
        """Records that a file or folder of the tree is from that part."""
        self.noted[target] = part

    def note_compiled_in(self, packages_txt: Path) -> None:
        """Adds the libraries of the build and of the manual, because headers, static libraries and scripts leave no files of their own."""
        builder = debian_packages(Path("/"))
        for alternatives in re.findall(r"^(?:build|archive) (\S+-dev|node-\S+)", packages_txt.read_text(), re.MULTILINE) + IN_MANUAL:
            for name in set(alternatives.split("|")) - {"libgtest-dev", "libgmock-dev"}:
                if name in self.packages:
                    self.add_package(name, self.sysroot, self.packages[name])
                elif name in builder:
                    self.add_package(name, Path("/"), builder[name])

    def licence_of(self, part: str) -> str | None:
        """Names such as gcc-12 and boost1.81 are listed without their version."""
        return self.licences.get(part) or self.licences.get(re.sub(r"-?[0-9.]+$", "", part))

    def check(self, tree: Path) -> None:
        """Fails if a file is from no part, or a part isn't in parts.txt."""
        for file in tree.rglob("*"):
            if file.is_file() and not file.is_symlink() and not any(path in self.noted for path in (file, *file.parents)):
                raise PartsError(f"{file} is from no known part")
        missing = sorted(part for part in {*self.parts, *self.noted.values()} - {"kubus"} if part not in self.parts or not self.licence_of(part))
        if missing:
            raise PartsError(f"compose/bundle/parts.txt lacks these parts of the archive: {' '.join(missing)}")

    def write_list(self, share: Path, version: str) -> None:
        # Debian's copyright files refer to these.
        shutil.copytree("/usr/share/common-licenses", share / "licenses/common-licenses")
        text, modules = INTRODUCTION.format(version=version), ""
        for name, part in sorted(self.parts.items()):
            text += f"| {name} | {part.version} | [{self.licence_of(name)}](licenses/{name}) | {part.source} |\n"
            terms = [f"==== {'/'.join(file.parts[-2:])}\n\n{file.read_text(errors='replace')}\n" for file in part.terms]
            (share / "licenses" / name).write_text("".join(terms))
            if part.modules[1:]:
                modules += f"\n## The Go modules in {name}\n\n" + "".join(f"- {module}\n" for module in part.modules[1:])
        text += "\n`apt-get source NAME=VERSION` fetches a source package, and Debian's snapshot archive keeps earlier versions. `go mod download MODULE@VERSION` fetches a module.\n"
        (share / "PARTS.md").write_text(text + modules)
