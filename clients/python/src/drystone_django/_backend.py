"""Enqueues Django's tasks as jobs."""

import logging
import math
from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from typing import Any

from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.tasks import Task, TaskResult, signals
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import InvalidTask
from django.utils import timezone
from django.utils.crypto import get_random_string
from django.utils.module_loading import import_string

import drystone

from ._jobs import find_task, new_result, to_aware, to_job

CLIENT_OPTIONS = ("endpoints", "token", "ca", "client_cert", "wrap")
DEFAULT_RETRY_SECONDS = 10  # With its last attempt, an enqueue stays below gunicorn's 30 s.

# Django creates a backend for each thread, and under ASGI for each request. Those with equal
# options share a client, and so its connections.
clients: list[tuple[Mapping[str, Any], drystone.Client]] = []


class Backend(BaseTaskBackend):
    """Stores each task as a job in the drystone queue that has the name of the task's queue.

    OPTIONS has the arguments of drystone.Client, and retry_for: the seconds after which an enqueue
    begins no further attempt, by default 10. wrap may be an import path. It surrounds a task with
    its signals and the renewal of its connections. Results are not stored, and there are no
    priorities.
    """

    supports_defer = True
    supports_async_task = True

    def enqueue(self, task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> TaskResult:
        """Store a task once, even through a failover.

        After drystone.RefusedError the task is not stored, and after drystone.UnknownOutcomeError
        it may be. An argument that is not JSON raises TypeError or ValueError.
        """
        self.validate_task(task)
        check_importable(task)
        result = new_result(task, get_random_string(32), args, kwargs, enqueued_at=timezone.now())
        at = task.run_after and to_aware(task.run_after)
        queue = self.queue(task.queue_name)
        retry_for = timedelta(seconds=self.options.get("retry_for", DEFAULT_RETRY_SECONDS))
        queue.enqueue(to_job(result), at=at, retry_for=retry_for)
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def queue(self, name: str) -> "drystone.Queue[Any]":
        """Return a queue of this backend, as for set_limit, or raise ImproperlyConfigured."""
        if self.queues and name not in self.queues:
            logging.getLogger("drystone").warning(
                "TASKS[%r] has no queue %r, so drystone_work will not run its jobs; correct the "
                "name, or add it to 'QUEUES'",
                self.alias,
                name,
            )
        for options, client in clients:
            if options == self.options:
                return drystone.Queue(client, name)
        for mistake in self.check():
            raise ImproperlyConfigured(mistake.msg)
        arguments = {key: self.options.get(key) for key in CLIENT_OPTIONS}
        try:
            if isinstance(arguments["wrap"], str):
                arguments["wrap"] = import_string(arguments["wrap"])
            client = drystone.Client(**arguments)
        except (ImportError, TypeError, ValueError) as error:
            raise ImproperlyConfigured(f"TASKS[{self.alias!r}] cannot connect: {error}") from None
        clients.append((dict(self.options), client))
        return drystone.Queue(client, name)

    def check(self, **kwargs: Any) -> Iterator[checks.Error]:
        """Yield the mistakes in OPTIONS. It reads no file, which a build may not have yet."""
        setting = f"TASKS[{self.alias!r}]['OPTIONS']"
        known = (*CLIENT_OPTIONS, "retry_for")
        for name in self.options:
            if name not in known:
                message = f"{setting} has {name!r}, but the options are: {', '.join(known)}."
                yield checks.Error(message, id="drystone_django.E001")
        seconds = self.options.get("retry_for", DEFAULT_RETRY_SECONDS)
        if not isinstance(seconds, (int, float)) or not 0 <= seconds < math.inf:
            message = f"{setting}['retry_for'] must be a number of seconds, not {seconds!r}."
            yield checks.Error(message, id="drystone_django.E002")


def check_importable(task: Task) -> None:
    """Refuse a task whose job would become a dead letter, because no worker could find it."""
    if task.func.__module__ == "__main__":
        raise InvalidTask("A worker could not find a task of __main__. Move it to a module.")
    try:
        find_task(task.module_path)
    except (ImportError, drystone.GiveUp) as error:
        raise InvalidTask(
            f"A worker could not find this task: {error}. Declare it with @task, at the top level "
            "of a module."
        ) from None
