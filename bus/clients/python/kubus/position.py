"""The file in which a feed keeps the last revision that its reader has handled. Empty: the reader's state is unknown."""
import json
import os
from pathlib import Path

from .errors import Error


class PositionFile:
    def __init__(self, path: str | os.PathLike[str], lane: str) -> None:
        self.path, self._lane = Path(path), lane
        self._written: str | None = None

    def read(self) -> int | None:
        text = self.path.read_bytes()
        if not text:
            return None
        try:
            stored = json.loads(text)
            revision, lane = stored["revision"], stored.get("lane", self._lane)
        except (ValueError, KeyError, TypeError):
            revision = None
        if not isinstance(revision, int) or not 0 <= revision < 2**63:
            raise Error("BadRequest", f"{self.path} is not a position; delete it to start again")
        if lane != self._lane:
            raise Error("BadRequest", f"{self.path} is a position in {lane}, not in {self._lane}; give each feed a file of its own")
        return revision

    def write(self, revision: int | None) -> None:
        text = "" if revision is None else json.dumps({"revision": revision, "lane": self._lane}) + "\n"
        if text == self._written:
            return
        if self._written is None:
            self.path.parent.mkdir(parents=True, exist_ok=True)
        fresh = self.path.with_name(self.path.name + ".new")
        fresh.write_text(text)
        fresh.replace(self.path)
        self._written = text
