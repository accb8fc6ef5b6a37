"""MediaWiki, with MariaDB and memcached. The visitor creates a page."""

from ...application import Application
from ...browser import Browser, find
from ...images import Image
from ...registries import Debian
from ...servers.images import APACHE, APACHE_FILES, ENABLE_PHP, MARIADB, MEMCACHED


def write(browser: Browser, text: str) -> str:
    answer = browser.submit("/api.php", {"action": "edit", "format": "json", "title": text, "text": text, "token": "+\\"})
    return "/index.php?curid=" + find(r'"pageid":(\d+)', answer)


# The wiki uses no extension, and they are most of the package.
SETUP = ENABLE_PHP + "mkdir -p /var/www; ln -s /var/lib/mediawiki /var/www/site; rm -r /usr/share/mediawiki/extensions-core /var/lib/mediawiki/extensions/*"
IMAGES = [
    Image("mediawiki", version, [Debian(suite, f"mediawiki=1:{version}.* libapache2-mod-php php-cli php-mysql")], APACHE, SETUP, APACHE_FILES)
    for suite, version in (("bookworm", "1.39"), ("trixie", "1.43"))
]
APPLICATION = Application("mediawiki", "PHP", "kubectl", [*IMAGES, *MARIADB, *MEMCACHED], write)
