#!/usr/bin/env python3
"""Moves the bodies of costly functions from a header that flatc generated to a source file.

usage: outline_generated.py INPUT HEADER SOURCE

flatc defines every function inline. The compiler instantiates the templates that an inline function uses in each file that includes
it, also if nothing calls it. For the object API and the Create…Direct functions that took two seconds for each file of Kubus.
"""
import pathlib
import re
import sys

# flatc starts a definition and ends it in the first column, and indents everything between.
DEFINITION = re.compile(r"^inline (?P<head>[^{;]*?) \{\n(?P<body>(?:(?:[ #].*)?\n)*?)\}\n", re.M)
NAMESPACE = re.compile(r"^(?:namespace \w+ \{|\}  // namespace \w+)\n", re.M)
DEFAULT_ARGUMENT = re.compile(r" = [^,\n]*?(?=,|\)$)")
MEMBER = re.compile(r"[^(]*\b\w+::(?:\w+|operator=)\(")
COSTLY = re.compile(r"[^(]*\b(?:Create\w+Direct|UnPack\w*)\(|.*_rehasher", re.S)


def outline(text: str) -> tuple[str, str]:
    """Returns the header without the costly bodies, and their definitions in the same namespaces."""
    moved = [(found.start(), found[0]) for found in NAMESPACE.finditer(text)]

    def declare(found: re.Match[str]) -> str:
        head = found["head"]
        is_member = MEMBER.match(head)
        if not is_member and not COSTLY.match(head):
            return found[0]
        moved.append((found.start(), f"{DEFAULT_ARGUMENT.sub('', head)} {{\n{found['body']}}}\n"))
        return "" if is_member else f"{head};\n"

    header = DEFINITION.sub(declare, text)
    return header, "".join(part for _, part in sorted(moved))


def write_if_changed(path: pathlib.Path, text: str) -> None:
    """Keeps the time of an unchanged file, so a change of one schema doesn't recompile the users of all others."""
    if not path.exists() or path.read_text() != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    generated, header_path, source_path = map(pathlib.Path, sys.argv[1:])
    declarations, definitions = outline(generated.read_text())
    write_if_changed(header_path, declarations)
    write_if_changed(source_path, f'#include "{header_path.name}"\n{definitions}')
