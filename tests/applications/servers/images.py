"""The images of databases and caches, and the parts that the images of one language share."""

from pathlib import Path

from ..images import Image
from ..registries import Debian

HERE = Path(__file__).parent

POSTGRES = [
    Image("postgres", version, [Debian(suite, f"postgresql-{version}")], "/start",
          setup=f"ln -s /usr/lib/postgresql/{version}/bin/* /usr/local/bin; rm -rf /usr/lib/postgresql/*/lib/bitcode /usr/lib/postgresql/*/lib/llvmjit*",
          files={"/start": HERE / "start-postgres"}, variables={"PGDATA": "/data/postgres", "PGHOST": "/tmp"})
    for suite, version in (("bookworm", "15"), ("trixie", "17"))
]
MARIADB = [
    Image("mariadb", version, [Debian(suite, f"mariadb-server-core=1:{version}.* mariadb-client-core")], "/start",
          files={"/start": HERE / "start-mariadb"}, variables={"MYSQL_UNIX_PORT": "/tmp/mariadb.sock"})
    for suite, version in (("bookworm", "10.11"), ("trixie", "11.8"))
]
REDIS = [
    Image("redis", version, [Debian(suite, f"redis-server=5:{version}.*")], "redis-server --dir /data --protected-mode no")
    for suite, version in (("bookworm", "7.0"), ("trixie", "8.0"))
]
MEMCACHED = [Image("memcached", "1.6", [Debian("trixie", "memcached=1.6.*")], "memcached")]

NODE = Debian("trixie", "nodejs=20.*")
PYTHON = Debian("bookworm", "python3 tzdata libstdc++6")
# Otherwise each start would compile the modules again. Packages also ship templates and examples that don't compile.
COMPILE_PYTHON = "python3 -m compileall -qq /usr/lib/python3.11 /usr/local/lib/python3.11 || true"

APACHE = "apache2 -DFOREGROUND -f /etc/apache.conf"
APACHE_FILES = {"/etc/apache.conf": HERE / "apache.conf"}
# Does what phpenmod would: an extension must load after those that it needs.
ENABLE_PHP = r"""
ln -s /usr/bin/php8.* /usr/local/bin/php
ln -s /usr/lib/apache2/modules/libphp8.*.so /usr/lib/apache2/modules/libphp.so
for server in /etc/php/8.*/apache2 /etc/php/8.*/cli; do
  cp /usr/lib/php/8.*/php.ini-production $server/php.ini
  for file in /usr/share/php8.*-*/*/*.ini; do cp $file $server/conf.d/$(sed -n 's/^; priority=//p' $file)-${file##*/}; done
done
"""
