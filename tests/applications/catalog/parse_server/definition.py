"""Parse Server, a backend for mobile apps, with PostgreSQL and a cache in Redis. The visitor stores an object."""

from ...application import Application
from ...browser import Browser, member
from ...images import Image
from ...registries import Npm
from ...servers.images import NODE, POSTGRES, REDIS

KEYS = {"X-Parse-Application-Id": "notes", "X-Parse-REST-API-Key": "key-of-the-app"}
CREDENTIALS = {"username": "ann", "password": "correct-horse"}


def set_up(browser: Browser) -> None:
    browser.headers.update(KEYS)
    browser.send("/parse/users", CREDENTIALS)


def sign_in(browser: Browser) -> None:
    browser.headers.update(KEYS)
    browser.headers["X-Parse-Session-Token"] = member("sessionToken", browser.send("/parse/login", CREDENTIALS))


def write(browser: Browser, text: str) -> str:
    return "/parse/classes/Note/" + member("objectId", browser.send("/parse/classes/Note", {"text": text}))


# Its client library lists crypto-js as optional, but doesn't load without it.
IMAGES = [
    Image("parse-server", version, [NODE, Npm(f"parse-server@{version} crypto-js@4.2.0")], "node /opt/node_modules/.bin/parse-server")
    for version in ("7.5.4", "8.2.5")
]
APPLICATION = Application("parse-server", "JavaScript", "compose", [*IMAGES, *POSTGRES, *REDIS], write, sign_in, set_up, set_aside=True)
