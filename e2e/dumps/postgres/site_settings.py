"""A Django project with the applications that have migrations. libpq's variables name the server."""

SECRET_KEY: str = "test"
DATABASES: dict[str, dict[str, str]] = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "site"}}
INSTALLED_APPS: list[str] = [
    *(f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions", "sites", "flatpages", "redirects")),
    "allauth",
    "allauth.account",
    "allauth.usersessions",
]
MIDDLEWARE: list[str] = ["allauth.account.middleware.AccountMiddleware"]
SITE_ID: int = 1
