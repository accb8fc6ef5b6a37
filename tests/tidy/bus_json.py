"""Finds fields of schemas/bus whose name, attributes or comment show that they hold JSON. tests/e2e/listener checks the values."""
import re
from pathlib import Path

from cpp_text import line_at

ALLOWED = Path(__file__).with_suffix(".txt").read_text().splitlines()
ONLY_MENTION_JSON = ["Operation.api_version"]
TEXT_FIELD = r"(?://.*\n *)*\b(?P<field>\w+)\s*:\s*(?:string|\[(?:string|u?byte|u?int8)\])[^;]*;(?: *//.*)?"


def check_bus_json(root: Path, findings: list[str]) -> None:
    for path in sorted(root.glob("schemas/bus/**/*.fbs")):
        text = path.read_text()
        for found in re.finditer(TEXT_FIELD, text):
            table = re.findall(r"^table (\w+)", text[:found.start()], re.MULTILINE)[-1]
            name = f"{table}.{found['field']}"
            # The attribute `json: "NAME"` only names the field.
            if re.search(r'json(?!: ")|flexbuffer', found[0], re.IGNORECASE) and name not in ALLOWED + ONLY_MENTION_JSON:
                findings.append(f"{path.relative_to(root)}:{line_at(text, found.start('field'))}: {name} holds JSON text; give it a table")
