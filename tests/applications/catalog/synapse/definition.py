"""Synapse, a chat server for Matrix, which migrates PostgreSQL at its start. The visitor sends a message to a room."""

from ...application import Application
from ...browser import Browser, member
from ...images import Image
from ...registries import PyPI
from ...servers.images import COMPILE_PYTHON, POSTGRES, PYTHON

API = "/_matrix/client/v3"
PASSWORD = "correct-horse"


def sign_in(browser: Browser) -> None:
    login = {"type": "m.login.password", "identifier": {"type": "m.id.user", "user": "ann"}, "password": PASSWORD}
    browser.use_token(member("access_token", browser.send(f"{API}/login", login)))


def set_up(browser: Browser) -> None:
    browser.send(f"{API}/register", {"username": "ann", "password": PASSWORD, "auth": {"type": "m.login.dummy"}})
    sign_in(browser)
    browser.send(f"{API}/createRoom", {"room_alias_name": "notes"})


def write(browser: Browser, text: str) -> str:
    room = f"{API}/rooms/" + member("room_id", browser.get(f"{API}/directory/room/%23notes:synapse.test"))
    return f"{room}/event/" + member("event_id", browser.send(f"{room}/send/m.room.message/{text}", {"msgtype": "m.text", "body": text}, "PUT"))


IMAGES = [
    Image("synapse", version, [PYTHON, PyPI(f"matrix-synapse=={version} psycopg2-binary==2.9.10")], "python3 -m synapse.app.homeserver", COMPILE_PYTHON)
    for version in ("1.150.0", "1.163.2")
]
APPLICATION = Application("synapse", "Python", "kubectl", [*IMAGES, *POSTGRES], write, sign_in, set_up, set_aside=True)
