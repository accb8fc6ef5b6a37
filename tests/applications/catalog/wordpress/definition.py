"""WordPress, with MariaDB. The visitor publishes a post."""

import xmlrpc.client
from pathlib import Path

from ...application import Application
from ...browser import Browser, find
from ...images import Image
from ...registries import Debian
from ...servers.images import APACHE, APACHE_FILES, ENABLE_PHP, MARIADB

PASSWORD = "correct-horse"


def set_up(browser: Browser) -> None:
    form = {"weblog_title": "Notes", "user_name": "ann", "admin_email": "ann@wordpress.test", "admin_password": PASSWORD, "admin_password2": PASSWORD}
    find("(Success)", browser.submit("/wp-admin/install.php?step=2", form))


def write(browser: Browser, text: str) -> str:
    call = xmlrpc.client.dumps((1, "ann", PASSWORD, {"post_title": text, "post_content": text, "post_status": "publish"}), "wp.newPost")
    return "/?p=" + find(r"<string>(\d+)</string>", browser.request("POST", "/xmlrpc.php", call, "text/xml"))


SETUP = ENABLE_PHP + "mkdir -p /var/www; ln -s /usr/share/wordpress /var/www/site; rm /usr/share/wordpress/wp-config.php"
FILES = {**APACHE_FILES, "/usr/share/wordpress/wp-config.php": Path(__file__).with_name("wp-config.php")}
IMAGES = [
    Image("wordpress", version, [Debian(suite, f"wordpress={version}.* wordpress-theme-{theme} libapache2-mod-php php-cli php-xml")], APACHE, SETUP, FILES)
    for suite, version, theme in (("bookworm", "6.1", "twentytwentythree"), ("trixie", "6.8", "twentytwentyfive"))
]
APPLICATION = Application("wordpress", "PHP", "compose", [*IMAGES, *MARIADB], write, set_up=set_up, set_aside=True)
