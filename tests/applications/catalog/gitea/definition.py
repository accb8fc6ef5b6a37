"""Gitea, a Git service with its queues, sessions and cache in Redis. The visitor opens a ticket in a repository."""

import uuid

from ...application import Application
from ...browser import Browser, member
from ...images import Image
from ...registries import Conda, Debian
from ...servers.images import POSTGRES, REDIS


def sign_in(browser: Browser) -> None:
    browser.use_password("ann", "correct-horse")
    browser.use_token(member("sha1", browser.send("/api/v1/users/ann/tokens", {"name": uuid.uuid4().hex, "scopes": ["all"]})))


def set_up(browser: Browser) -> None:
    sign_in(browser)
    browser.send("/api/v1/user/repos", {"name": "notes", "auto_init": True})


def write(browser: Browser, text: str) -> str:
    browser.get("/ann/notes/raw/README.md")
    return "/ann/notes/issues/" + member("number", browser.send("/api/v1/repos/ann/notes/issues", {"title": text}))


IMAGES = [Image("gitea", version, [Debian("trixie", "git bash tzdata"), Conda(f"gitea={version}", "gitea")], "gitea") for version in ("1.25.4", "1.25.5")]
APPLICATION = Application("gitea", "Go", "helm", [*IMAGES, *POSTGRES, *REDIS], write, sign_in, set_up)
