"""Miniflux, a feed reader. The visitor adds a category."""

from ...application import Application
from ...browser import Browser
from ...images import Image
from ...registries import Debian
from ...servers.images import POSTGRES


def sign_in(browser: Browser) -> None:
    browser.use_password("admin", "correct-horse")


def write(browser: Browser, text: str) -> str:
    browser.get("/")
    browser.send("/v1/categories", {"title": text})
    return "/v1/categories"


IMAGE = Image("miniflux", "2.2.6", [Debian("trixie", "miniflux=2.2.6-* tzdata")], "miniflux")
APPLICATION = Application("miniflux", "Go", "compose", [IMAGE, *POSTGRES], write, sign_in)
