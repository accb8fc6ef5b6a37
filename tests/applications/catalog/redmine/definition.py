"""Redmine, a tracker for projects, which migrates PostgreSQL at its start. The visitor opens a ticket."""

from pathlib import Path

from ...application import Application
from ...browser import Browser, find
from ...images import Image
from ...registries import Debian
from ...servers.images import POSTGRES


def sign_in(browser: Browser) -> None:
    browser.use_password("admin", "correct-horse")


def set_up(browser: Browser) -> None:
    sign_in(browser)
    browser.send("/projects.json", {"project": {"name": "Notes", "identifier": "notes"}})


def write(browser: Browser, text: str) -> str:
    return "/issues/" + find(r'"id":(\d+)', browser.send("/issues.json", {"issue": {"project_id": "notes", "subject": text}}))


HERE = Path(__file__).parent
# Bundler reads the database's adapter from its configuration, and must know Puma outside of tests.
SETUP = r"""
cd /usr/share/redmine
instance=/var/lib/redmine/default
mkdir -p /etc/redmine/default $instance/log $instance/tmp $instance/plugins $instance/public/assets
ln -s /etc/redmine/default $instance/config
ln -s /data $instance/files
printf 'production:\n  adapter: postgresql\n' >/etc/redmine/default/database.yml
sed -i "/gem 'puma'/d; /^group :\(development\|test\)/,/^end/d" Gemfile
echo "gem 'puma'" >Gemfile.local
rm Gemfile.lock
ruby /usr/bin/bundle install --local
if [ -d app/assets ]; then SECRET_KEY_BASE=unused ruby bin/rake assets:precompile; fi
chown -R 1000:1000 Gemfile.lock db public $instance
"""
FILES = {"/start": HERE / "start", "/etc/redmine/default/database.yml": HERE / "database.yml"}
VARIABLES = {"RAILS_LOG_TO_STDOUT": "1", "RUBYOPT": "-Eutf-8", "SCHEMA": "/tmp/schema.rb"}
IMAGES = [
    Image("redmine", version, [Debian(suite, f"redmine={version}* redmine-pgsql puma tzdata")], "/start", SETUP, FILES, VARIABLES)
    for suite, version in (("bookworm", "5.0.4"), ("trixie", "6.0.5"))
]
APPLICATION = Application("redmine", "Ruby", "kubectl", [*IMAGES, *POSTGRES], write, sign_in, set_up, rollout_seconds=90)
