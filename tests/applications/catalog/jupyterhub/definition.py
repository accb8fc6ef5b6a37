"""JupyterHub, behind its own proxy and with PostgreSQL. The visitor signs in, and creates a group. It starts no notebook."""

from ...application import Application
from ...browser import Browser, find
from ...images import Image
from ...registries import Npm, PyPI
from ...servers.images import COMPILE_PYTHON, NODE, POSTGRES, PYTHON


def sign_in(browser: Browser) -> None:
    form = {"username": "ann", "password": "correct-horse", "_xsrf": find(r'name="_xsrf" value="([^"]+)"', browser.get("/hub/login"))}
    browser.headers["X-XSRFToken"] = find(r'xsrf_token: "([^"]+)"', browser.submit("/hub/login?next=/hub/home", form))


def write(browser: Browser, text: str) -> str:
    browser.send(f"/hub/api/groups/{text}", {})
    return f"/hub/api/groups/{text}"


HUBS = [
    Image("jupyterhub", version, [PYTHON, PyPI(f"jupyterhub=={version} psycopg2-binary==2.9.10")], "python3 -m jupyterhub", COMPILE_PYTHON,
          variables={"PYTHONUNBUFFERED": "1"})
    for version in ("4.1.6", "5.4.3")
]
PROXY = Image("configurable-http-proxy", "4.6.3", [NODE, Npm("configurable-http-proxy@4.6.3")], "node /opt/node_modules/.bin/configurable-http-proxy")
APPLICATION = Application("jupyterhub", "Python", "helm", [*HUBS, PROXY, *POSTGRES], write, sign_in)
