"""A backend for django.tasks, for Django 6 or later. `manage.py drystone_work` runs the tasks.

    INSTALLED_APPS = [..., "drystone_django"]
    TASKS = {"default": {"BACKEND": "drystone_django.Backend", "OPTIONS": {}}}

The public names are those of __all__.
"""

from ._backend import Backend

__all__ = ["Backend"]
