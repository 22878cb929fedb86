"""The settings of a small Django project. It uses PostgreSQL if PGHOST is set."""

import os

SECRET_KEY = "test"
ALLOWED_HOSTS = ["localhost"]
ROOT_URLCONF = "site_urls"
INSTALLED_APPS = ["drystone_django"]
TASKS = {
    "default": {"BACKEND": "drystone_django.Backend", "QUEUES": ["default", "jobs"]},
    "immediate": {"BACKEND": "django.tasks.backends.immediate.ImmediateBackend"},
}
if "PGHOST" in os.environ:
    # A connection that never expires is the one that a restart of PostgreSQL breaks.
    engine = "django.db.backends.postgresql"
    DATABASES = {"default": {"ENGINE": engine, "NAME": "postgres", "CONN_MAX_AGE": None}}
