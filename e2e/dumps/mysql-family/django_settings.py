"""The settings with which Django's own applications migrate a test server."""

import os

import pymysql

# Django asks for the version of mysqlclient, whose place PyMySQL takes.
pymysql.version_info = (2, 2, 1, "final", 0)
pymysql.install_as_MySQLdb()

SECRET_KEY: str = "test"
SITE_ID: int = 1
INSTALLED_APPS: list[str] = [f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions", "sites", "flatpages", "redirects")]
DATABASES: dict[str, dict[str, str]] = {
    "default": {
        "ENGINE": "django.db.backends.mysql",
        "NAME": "django",
        "USER": "root",
        "PASSWORD": os.environ["PASSWORD"],
        "HOST": "127.0.0.1",
        "PORT": os.environ["PORT"],
    }
}
