#!/usr/bin/env python3
"""Checks that each literal with which product code reads a field names one. A misspelt field would read as empty.

usage: fields.py ROOT         prints one line a finding, exits 1 if there is any
       fields.py --self-test  proves that every rule can fail
"""
import configparser
import functools
import itertools
import pathlib
import re
import shlex
import sys
from collections.abc import Iterable, Iterator

sys.dont_write_bytecode = True
from cpp_text import code_of, line_at  # noqa: E402
from field_reads import Read, reads_in  # noqa: E402

FORMATS = "tests/tidy/formats.ini"
NAME = re.compile(r'(make_(?:object|array)\([^,"]*, )?"([\w.-]+)\\?"')
QUALIFIED_KEY = re.compile(r"[\w.-]+/.+")  # of a label or an annotation; no field has a slash
FREE = "*"  # the type of a map or of raw JSON


class Schemas:
    """The tables of *.fbs files, with their fields by JSON name. Tables of the same name in several groups count as one."""

    def __init__(self, texts: Iterable[str]) -> None:
        self.fields: dict[str, set[tuple[str, str]]] = {}  # name: {(table, type)}
        for text in texts:
            code = code_of(text)
            for table in re.finditer(r"^table (\w+)[^{]*\{([^}]*)", code, re.M):
                for field in re.compile(r"(\w+): *\[?(?:\w+\.)*(\w+)([^;]*);").finditer(code, *table.span(2)):
                    renamed = re.search(r'\bjson: "(.*?)"', text[field.start():field.end()])
                    name = renamed[1] if renamed else re.sub(r"_(.?)", lambda letter: letter[1].upper(), field[1])
                    free = re.search(r"\b(map|raw_json|field_set)\b", field[3])
                    self.fields.setdefault(name, set()).add((table[1], FREE if free else field[2]))
        # The codec adds these to each object.
        for name in ("apiVersion", "kind"):
            self.fields.setdefault(name, set()).update((table, "string") for table, _ in self.fields["metadata"])

    def types_at(self, path: Iterable[str]) -> set[str]:
        """Returns the types that the path leads to from any table. Empty: no table has such a path."""
        types = {FREE}
        for name in path:
            types = {to for table, to in self.fields.get(name, ()) if FREE in types or table in types}
        return types

    def have(self, read: Read) -> bool:
        parents = read.parents if self.types_at(read.parents) else ()  # a wrong parent is a finding of its own
        return bool(self.types_at((*parents, *re.sub(r"\[\d+\]", "", read.key).split("."))))


def product_files(root: pathlib.Path) -> dict[str, str]:
    paths = (path for top in ("schemas", "bus", "services", "agents", "cli") for path in (root / top).rglob("*"))
    names = (path.relative_to(root).as_posix() for path in paths if path.suffix in (".cc", ".h", ".fbs"))
    return {name: (root / name).read_text() for name in names if not re.search(r"_test\.cc|/(testing|testdata|node_modules)/", name)}


def check(files: dict[str, str], formats_text: str) -> Iterator[str]:
    # Messages of the bus are read by accessors. Only the reports have a JSON form.
    schemas = Schemas(text for name, text in files.items() if re.fullmatch(r"schemas/(\w+/v\w+/\w+|bus/reports)\.fbs", name))
    reads = reads_in({name: text for name, text in files.items() if not name.endswith(".fbs")})
    places = {(read.file, read.at) for read in reads}
    formats = configparser.ConfigParser(defaults={"writers": "", "fields": ""}, interpolation=None)
    formats.read_string(formats_text)

    @functools.cache
    def written_by(prefix: str) -> set[str]:
        """Returns the names that these sources spell out for another purpose than to read them."""
        return {found[2] for name, text in files.items() if name.startswith(prefix) for found in NAME.finditer(text)
                if found[1] or (name, found.start(2)) not in places}

    unknown = {read for read in reads if not schemas.have(read) and not QUALIFIED_KEY.fullmatch(read.key)}
    explained = set()
    for title in formats.sections():
        readers, writers, fields = (shlex.split(formats[title][part]) for part in ("readers", "writers", "fields"))
        prefixes = tuple(readers)
        used = {read.key for read in reads if read.file.startswith(prefixes)}  # a name can stay when a schema gets it too
        for read, reader in itertools.product(unknown, readers):
            if read.file.startswith(reader):
                sources = [writer for writer in writers if read.key in written_by(read.file if writer == "itself" else writer)]
                if sources or read.key in fields:
                    explained.add(read)
                    used.update((reader, read.key, *sources))
        yield from (f"{FORMATS}: [{title}] no longer needs {word}; remove it" for word in readers + writers + fields if word not in used)
    for read in sorted(unknown - explained):
        yield (f'{read.file}:{line_at(files[read.file], read.at)}: no schema has the field "{".".join((*read.parents, read.key))}"; '
               f"correct it, or describe its format in {FORMATS}")


def self_test() -> Iterator[str]:
    files = {
        "schemas/core/v1/a.fbs": 'table Pod { metadata:Meta; spec:v1.Spec; }\ntable Meta { name:string; labels:[Pair] (map); }\n'
                                 'table Spec { node_name:string; pod_ip:string (json: "podIP"); ports:[Port]; }\ntable Port { port:int; }',
        "schemas/lib/object.h": "auto text_in(JsonFields from, string_view key) { return from.find(key); }\n"
                                "auto object_in(JsonFields from, string_view key) { return from.find(key); }",
        "cli/help.h": "bool has(int a, string_view key);\nstruct Claim { json::object body; };",
        "cli/help.cc": '#include "cli/help.h"\nbool has(int a, string_view key) { return o.if_contains(key); }',
        "cli/token.cc": 'void f() { o.at("exp"); }',
        "cli/writer.cc": 'json::object o{{"savedAt", 1}};',
    }
    formats = "[tokens]\nreaders = cli/token\nfields = exp\n[a file]\nreaders = cli/a.cc\nwriters = cli/writer\n"
    cases = [  # code, a key that passes, a key that doesn't
        ('text_in(f(a, ","), @); // text_in(o, "x")', "nodeName", "node_name"),
        ("json::object o; o.contains(@);", "podIP", "podIp"),
        ("pod.field(@);", "spec.nodeName", "spec.name"),
        ("return path == @;", "metadata.name", "metadata.port"),
        ("o.at_pointer(@);", "/spec/ports/0/port", "/spec/port"),
        ("o[@].as_object();", "spec", "spek"),
        ('text_in(object_in(o, "spec"), @);', "nodeName", "name"),
        ('auto& s = object_in(o, "spec"); { auto& s = object_in(o, "metadata"); } s.find(@); text.find("x");', "ports", "name"),
        ('for (auto& p : o.at("ports").as_array()) text_in(p, @);', "port", "ports"),
        ('for (const char* key : {@, "name"}) text_in(o, key);', "spec", "spek"),
        ("constexpr char kKey[] = @; text_in(o, kKey);", "spec", "spek"),
        ('text_in(o, a == "x" ? "name" : @);', "spec", "spek"),
        ("auto get = [&](const char* key) { return text_in(o, key); }; get(@);", "spec", "spek"),
        ("has(1, @);", "spec", "spek"),
        ('text_in(object_in(o, "labels"), @);', "kubus.io/a", "a"),
        ("text_in(o, @);", "savedAt", "saveAt"),
        ("claim.body.erase(@);", "spec", "spek"),
        ("text_in(o, @);", "kind", "exp"),
    ]
    for code, *keys in cases:
        for expected, key in enumerate(keys):
            body = code.replace("@", f'"{key}"')
            files["cli/a.cc"] = f'#include "schemas/lib/object.h"\n#include "cli/help.h"\nvoid f() {{\n  o.at("savedAt"); {body}\n}}\n'
            if len(found := list(check(files, formats))) != expected:
                yield f"{body}: expected {expected} findings, got {found}"
    if not any("no longer needs iat" in finding for finding in check(files, formats + "fields = iat")):
        yield "an unused name of a format is no finding"


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    root = pathlib.Path(sys.argv[1])
    findings = list(self_test() if sys.argv[1] == "--self-test" else check(product_files(root), (root / FORMATS).read_text()))
    print(*findings, f"fields: {len(findings)} findings", sep="\n")
    sys.exit(bool(findings))
