"""Keycloak, an identity provider, with PostgreSQL. The visitor gets a token, and creates a user."""

from ...application import Application
from ...browser import Browser, member
from ...images import Image
from ...registries import Debian, Maven
from ...servers.images import POSTGRES


def write(browser: Browser, text: str) -> str:
    # A token lasts only a minute.
    browser.headers.clear()
    form = {"grant_type": "password", "client_id": "admin-cli", "username": "admin", "password": "correct-horse"}
    browser.use_token(member("access_token", browser.submit("/realms/master/protocol/openid-connect/token", form)))
    browser.send("/admin/realms/master/users", {"username": text, "enabled": True})
    return f"/admin/realms/master/users?exact=true&username={text}"


# Its makers advise to build an optimized image, which starts much faster.
SETUP = """
ln -s /usr/lib/jvm/java-21-*/bin/java /usr/local/bin/java
JAVA_OPTS_APPEND='-XX:TieredStopAtLevel=1 -XX:ActiveProcessorCount=1' /opt/keycloak/bin/kc.sh build --db postgres --health-enabled true
ln -s /tmp /opt/keycloak/data
"""
JAVA = Debian("trixie", "openjdk-21-jre-headless bash findutils")
IMAGES = [
    Image("keycloak", version, [JAVA, Maven(f"org.keycloak:keycloak-quarkus-dist:{version}", "opt/keycloak")], "/opt/keycloak/bin/kc.sh", SETUP)
    for version in ("26.4.7", "26.5.6")
]
APPLICATION = Application("keycloak", "Java", "helm", [*IMAGES, *POSTGRES], write, rollout_seconds=120, set_aside=True)
