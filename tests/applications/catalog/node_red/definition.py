"""Node-RED, which keeps its flows in a volume. The owner deploys a flow that stores notes in files, and the visitor uses it."""

from typing import Any

from ...application import Application
from ...browser import Browser
from ...images import Image
from ...registries import Npm
from ...servers.images import NODE

FILE = {"filename": "req.params.name", "filenameType": "msg"}


def route(method: str, step: dict[str, Any]) -> list[dict[str, Any]]:
    """Returns the nodes that receive a request, pass it through the step, and answer."""
    return [
        {"id": f"{method}-in", "z": "notes", "type": "http in", "method": method, "url": "/notes/:name", "wires": [[f"{method}-step"]]},
        {"id": f"{method}-step", "z": "notes", **step, "wires": [[f"{method}-out"]]},
        {"id": f"{method}-out", "z": "notes", "type": "http response", "wires": []},
    ]


def set_up(browser: Browser) -> None:
    store = route("post", {"type": "file", "overwriteFile": "true", "createDir": True, **FILE})
    load = route("get", {"type": "file in", "format": "utf8", **FILE})
    browser.send("/flows", [{"id": "notes", "type": "tab", "label": "Notes"}, *store, *load])


def sign_in(browser: Browser) -> None:
    browser.use_password("ann", "correct-horse")


def write(browser: Browser, text: str) -> str:
    browser.request("POST", f"/api/notes/{text}", text, "text/plain")
    return f"/api/notes/{text}"


IMAGES = [Image("node-red", version, [NODE, Npm(f"node-red@{version}")], "node /opt/node_modules/node-red/red.js") for version in ("3.1.15", "4.1.0")]
APPLICATION = Application("node-red", "JavaScript", "helm", IMAGES, write, sign_in, set_up)
