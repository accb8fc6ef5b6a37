"""Derives wrong values from the form of a right one."""

import re

URL = re.compile(r"(?P<scheme>[\w:+]+)://(?:(?P<user>\w*):(?P<password>[^@]+)@)?(?P<host>[\w.-]+)(?::(?P<port>\d+))?(?P<path>/[\w/.-]*)?(?P<query>\?.*)?")
ADDRESS = re.compile(r"(?P<host>[\w.-]+):(?P<port>\d+)")
QUANTITY = re.compile(r"(\d+)([A-Za-z]{1,3})")
OPPOSITES = [("true", "false"), ("True", "False"), ("on", "off"), ("1", "0"), ("disable", "require"), ("http", "https"), ("0.0.0.0", "127.0.0.1")]
OPPOSITE = {**dict(OPPOSITES), **{second: first for first, second in OPPOSITES}}


def mistyped(text: str) -> list[str]:
    """Returns the text with a slip in its last word: two letters are swapped, or the second of two is dropped."""
    words = list(re.finditer(r"[A-Za-z]{2,}", text))
    if not words:
        return []
    end = words[-1].end()
    first, second = text[end - 2], text[end - 1]
    return [text[: end - 2] + (first if first == second else second + first) + text[end:]]


def wrong_hosts(host: str) -> list[str]:
    return [OPPOSITE[host]] if host in OPPOSITE else [*mistyped(host), "localhost"]


def wrong_ports(port: str) -> list[str]:
    return [str(int(port) + 1)]


def wrong_queries(query: str) -> list[str]:
    name, _, value = query.rpartition("=")
    return ["", f"{name}={OPPOSITE[value]}"] if value in OPPOSITE else [""]


def opposites(word: str) -> list[str]:
    return [OPPOSITE[word]] if word in OPPOSITE else mistyped(word)


PARTS = {"scheme": opposites, "user": mistyped, "password": mistyped, "host": wrong_hosts, "port": wrong_ports, "path": mistyped, "query": wrong_queries}


def wrong_values(name: str, value: str) -> list[str]:
    if match := URL.fullmatch(value) or ADDRESS.fullmatch(value):
        parts = [(part, text) for part, text in match.groupdict().items() if text]
        return [value[: match.start(part)] + wrong + value[match.end(part) :] for part, text in parts for wrong in PARTS[part](text)]
    if value in OPPOSITE:
        return [OPPOSITE[value]]
    if value.isdigit():
        return wrong_ports(value) if re.search("port|number", name, re.I) else [value[:-1] or "0"]
    if match := QUANTITY.fullmatch(value):
        return [match[1]]
    return wrong_hosts(value) if re.search("host|server$", name, re.I) else mistyped(value)


def scaled(quantity: str, factor: float) -> str:
    """Returns a quantity such as 512Mi, multiplied and with the same unit."""
    number = quantity.rstrip("KMGikmg")
    unit = quantity.removeprefix(number)
    return f"{float(number) * factor:.{0 if unit else 2}f}{unit}"
