"""The settings of the same project with three queues."""

from settings import DATABASES, INSTALLED_APPS, SECRET_KEY

__all__ = ["DATABASES", "INSTALLED_APPS", "SECRET_KEY", "TASKS"]

TASKS = {"default": {"BACKEND": "drystone_django.Backend", "QUEUES": ["mails", "default", "bulk"]}}
