#!/usr/bin/env python3
"""Joins test files to one source, because most of a test's compile time goes to headers and templates that its neighbours use too.

usage: batch_tests.py OUTPUT ROOT FILE…      FILE is relative to ROOT

Tests reuse names such as Fixture or pod(). Each file has its code in one anonymous namespace, which gets a named namespace around it.
"""
import pathlib
import re
import sys

ANONYMOUS_NAMESPACE = re.compile(r"^(namespace \{)$(.*)^(\}  // namespace)$", re.M | re.S)


def enclosed(root: pathlib.Path, name: str) -> str:
    scope = re.sub(r"\W", "_", name)
    text = (root / name).read_text("utf-8")
    if "TEST" in text:  # a file of shared helpers has code outside the namespace
        text = ANONYMOUS_NAMESPACE.sub(rf"namespace {scope} {{ \1\2}} \3", text)
    return f'#line 1 "{name}"\n{text}'


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    output, root = map(pathlib.Path, sys.argv[1:3])
    output.parent.mkdir(parents=True, exist_ok=True)
    output.write_text("".join(enclosed(root, name) for name in sys.argv[3:]), "utf-8")
