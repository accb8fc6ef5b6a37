"""Verdaccio, a private registry for npm, which keeps its packages in a volume. The visitor publishes a package."""

import base64
import hashlib

from ...application import Application
from ...browser import Browser, member
from ...images import Image
from ...registries import Npm
from ...servers.images import NODE

ACCOUNT = "/-/user/org.couchdb.user:ann"
CREDENTIALS = {"name": "ann", "password": "correct-horse"}


def set_up(browser: Browser) -> None:
    browser.send(ACCOUNT, CREDENTIALS, "PUT")


def sign_in(browser: Browser) -> None:
    browser.use_password(CREDENTIALS["name"], CREDENTIALS["password"])
    browser.use_token(member("token", browser.send(ACCOUNT, CREDENTIALS, "PUT")))


def write(browser: Browser, text: str) -> str:
    content, file = text.encode() * 100, f"{text}-1.0.0.tgz"
    version = {"name": text, "version": "1.0.0", "dist": {"shasum": hashlib.sha1(content).hexdigest(), "tarball": f"{browser.site}/{text}/-/{file}"}}
    attachment = {"content_type": "application/octet-stream", "data": base64.b64encode(content).decode(), "length": len(content)}
    browser.send(f"/{text}", {"name": text, "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": version}, "_attachments": {file: attachment}}, "PUT")
    return f"/{text}/-/{file}"


IMAGES = [Image("verdaccio", version, [NODE, Npm(f"verdaccio@{version}")], "node /opt/node_modules/.bin/verdaccio") for version in ("5.33.0", "6.8.0")]
APPLICATION = Application("verdaccio", "JavaScript", "kubectl", IMAGES, write, sign_in, set_up)
