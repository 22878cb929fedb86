"""The command that runs the tasks of one queue."""

import argparse
import functools
from datetime import timedelta
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.tasks import DEFAULT_TASK_BACKEND_ALIAS, DEFAULT_TASK_QUEUE_NAME, task_backends

import drystone

from ... import Backend
from ..._run import run_job


class Command(BaseCommand):
    help = "Runs the tasks of one queue, one at a time. SIGTERM and Ctrl-C let the task finish."

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        parser.add_argument(
            "queue", nargs="?", default=DEFAULT_TASK_QUEUE_NAME, help="by default %(default)r"
        )
        parser.add_argument(
            "--backend",
            default=DEFAULT_TASK_BACKEND_ALIAS,
            help="the alias in the setting TASKS, by default %(default)r",
        )
        parser.add_argument(
            "--timeout", type=seconds, metavar="SECONDS", help="fail a task that runs this long"
        )
        parser.add_argument(
            "--kill-after",
            type=seconds,
            metavar="SECONDS",
            help="exit with status 1 if a task runs this long, even within a call into C",
        )
        parser.add_argument(
            "--max-deliveries",
            type=int,
            default=20,
            metavar="N",
            help="make a task a dead letter after N failures, by default 20; 0 sets no limit",
        )
        parser.add_argument(
            "--until-empty",
            action="store_true",
            help="exit once no task is waiting, running or deferred",
        )

    def handle(self, *args: object, **options: Any) -> None:
        name = options["queue"]
        timeout = options["timeout"]
        kill_after = options["kill_after"]
        if options["max_deliveries"] < 0:
            raise CommandError("--max-deliveries must not be negative.")
        if timeout and kill_after and kill_after <= timeout:
            raise CommandError("--kill-after must be longer than --timeout.")
        try:
            backend = find_backend(options["backend"], name)
            queue = backend.queue(name)
            if options["verbosity"] > 0:
                self.stdout.write(f"Running the tasks of the queue {name!r}.")
                self.stdout.flush()
            queue.work(
                functools.partial(run_job, backend, options["max_deliveries"]),
                timeout=timeout,
                kill_after=kill_after,
                max_deliveries=options["max_deliveries"] or None,
                until_empty=options["until_empty"],
            )
        except (ImproperlyConfigured, ValueError, drystone.RefusedError) as error:
            raise CommandError(error) from error


def seconds(text: str) -> timedelta:
    try:
        duration = timedelta(seconds=float(text))
    except (ValueError, OverflowError):
        duration = timedelta()
    if duration < timedelta(milliseconds=1):
        raise argparse.ArgumentTypeError(f"{text!r} is not a positive number of seconds")
    return duration


def find_backend(alias: str, queue: str) -> Backend:
    """Return a backend that has the queue, or raise ImproperlyConfigured."""
    if alias not in task_backends.settings:
        raise ImproperlyConfigured(f"The setting TASKS has no backend {alias!r}.")
    backend = task_backends[alias]
    if not isinstance(backend, Backend):
        raise ImproperlyConfigured(
            f"TASKS[{alias!r}] uses {type(backend).__name__}. Set its 'BACKEND' to "
            "'drystone_django.Backend', or choose another alias with --backend."
        )
    if backend.queues and queue not in backend.queues:
        raise ImproperlyConfigured(
            f"TASKS[{alias!r}] has no queue {queue!r}. Add it to 'QUEUES', which has "
            f"{sorted(backend.queues)}."
        )
    return backend
