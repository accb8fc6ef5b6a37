"""I Hate Money, a shared budget, which migrates PostgreSQL at its start. The visitor adds a bill."""

from pathlib import Path

from ...application import Application
from ...browser import Browser, find, member
from ...images import Image
from ...registries import PyPI
from ...servers.images import COMPILE_PYTHON, POSTGRES, PYTHON


def sign_in(browser: Browser) -> None:
    browser.use_password("flat", "correct-horse")
    browser.use_token(member("token", browser.get("/api/projects/flat/token")))


def set_up(browser: Browser) -> None:
    browser.submit("/api/projects", {"name": "Flat", "id": "flat", "password": "correct-horse", "contact_email": "ann@example.com"})
    sign_in(browser)
    browser.submit("/api/projects/flat/members", {"name": "Ann"})


def write(browser: Browser, text: str) -> str:
    bill = {"date": "2026-01-01", "what": text, "payer": "1", "payed_for": "1", "amount": "12", "bill_type": "Expense"}
    return "/api/projects/flat/bills/" + find(r"^(\d+)", browser.submit("/api/projects/flat/bills", bill))


IMAGES = [
    Image("ihatemoney", version, [PYTHON, PyPI(f"ihatemoney=={version} gunicorn==23.0.0 psycopg2-binary==2.9.10", "debts==0.5")],
          "python3 -m gunicorn ihatemoney.wsgi:application", COMPILE_PYTHON, {"/etc/ihatemoney/ihatemoney.cfg": Path(__file__).with_name("ihatemoney.cfg")})
    for version in ("7.0.1", "7.2.1")
]
APPLICATION = Application("ihatemoney", "Python", "compose", [*IMAGES, *POSTGRES], write, sign_in, set_up)
