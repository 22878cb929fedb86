"""Runs a job as a Django task, with the signals and the care of connections that Django expects."""

import contextlib
import inspect
import logging
import os
import socket
import traceback
import zoneinfo
from typing import Any

from asgiref.sync import ThreadSensitiveContext, sync_to_async
from django import db
from django.core.cache import close_caches
from django.db.transaction import TransactionManagementError
from django.tasks import TaskContext, TaskResultStatus, signals
from django.tasks.base import DEFAULT_TASK_PRIORITY, TaskError
from django.utils import timezone, translation
from django.utils.json import normalize_json

import drystone
from drystone._delivery import decode_failure, is_last_delivery, unwrap
from drystone._log import escape_record

from . import _connections
from ._backend import Backend
from ._jobs import check_job, find_task, new_result, read_time
from ._threads import TaskThreads, loop_threads

RESUMABLE = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR

# Django logs a failed task's traceback too, when it receives task_finished.
logging.getLogger("django.tasks").addFilter(escape_record)


def run_job(backend: Backend, value: Any, job: drystone.Job) -> object:
    """Run a task, or return the coroutine that does, which Queue.work can cancel at its timeout."""
    try:
        run = TaskRun(backend, value, job, is_last_delivery(job))
    except drystone.GiveUp as error:  # The job names no task of this release.
        raise decode_failure(job, str(error)) from error
    if inspect.iscoroutinefunction(run.result.task.func):
        return run.call_async()
    run.call()
    return None


def current_zone() -> object:
    """Return the active time zone, or None if this Python has no data for TIME_ZONE."""
    try:
        return timezone.get_current_timezone()
    except zoneinfo.ZoneInfoNotFoundError:
        return None


class TaskRun:
    """One delivery of a task."""

    def __init__(self, backend: Backend, value: Any, job: drystone.Job, is_last: bool) -> None:
        check_job(value)
        self.is_last = is_last  # A failure makes the job a dead letter.
        task = find_task(value["task"]).using(
            backend=backend.alias,
            queue_name=job.stack,
            priority=DEFAULT_TASK_PRIORITY,
            run_after=read_time(value, "run_after"),
        )
        now = timezone.now()
        # Django counts the attempts by their workers, but a job does not record the earlier ones.
        workers = (job.deliveries - 1) * [""] + [f"{socket.gethostname()}:{os.getpid()}"]
        self.sender = type(backend)
        self.result = new_result(
            task,
            value["id"],
            value["args"],
            value["kwargs"],
            status=TaskResultStatus.RUNNING,
            enqueued_at=read_time(value, "enqueued_at"),
            started_at=now,
            last_attempted_at=now,
            worker_ids=workers,
        )
        context = [TaskContext(task_result=self.result)] if task.takes_context else []
        self.args = [*context, *self.result.args]
        self.locale = (translation.get_language(), current_zone())
        self.threads: TaskThreads | None = None  # Only an async task has them.
        self.receiver_blocks = 0  # A receiver of task_started may wrap the task in a transaction.

    def call(self) -> None:
        try:
            self.begin()
            self.keep_value(self.result.task.call(*self.args, **self.result.kwargs))
            self.check_transactions()
        except BaseException as error:  # also the interruption at a timeout
            self.fail(error)
            raise
        self.finish(TaskResultStatus.SUCCESSFUL)

    async def call_async(self) -> None:
        """Run the task like a request under ASGI, whose queries have a thread of their own."""
        self.threads = loop_threads()
        async with ThreadSensitiveContext():
            try:
                await sync_to_async(self.begin)()
                self.keep_value(await self.result.task.acall(*self.args, **self.result.kwargs))
                await sync_to_async(self.check_transactions)()
            except BaseException as error:  # also the cancellation at a timeout
                await sync_to_async(self.fail)(error)
                raise
            else:
                await sync_to_async(self.finish)(TaskResultStatus.SUCCESSFUL)
            finally:
                await sync_to_async(db.connections.close_all)()  # Their thread is about to end.

    def begin(self) -> None:
        db.reset_queries()
        for connection in _connections.thread_connections():
            _connections.renew(connection)
        signals.task_started.send_robust(self.sender, task_result=self.result)
        self.receiver_blocks = _connections.count_blocks(_connections.thread_connections())

    def keep_value(self, value: object) -> None:
        """Pass the task's return value to task_finished. Nothing stores it, so any will do."""
        if inspect.isawaitable(value) or inspect.isgenerator(value) or inspect.isasyncgen(value):
            raise TypeError(f"the task returned {value!r} without running it; check its decorators")
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            self.update(_return_value=normalize_json(value))

    def check_transactions(self) -> None:
        """Fail a task that has returned within an atomic block, whose writes are not committed."""
        connections = _connections.thread_connections()
        if self.threads:
            connections += self.threads.idle_connections()
        if _connections.count_blocks(connections) > self.receiver_blocks:
            raise TransactionManagementError(
                "the task returned within an atomic block, so its transaction is rolled back; "
                "end each block, also one in a generator"
            )
        _connections.warn_of_manual_transactions(connections, self.result.task.module_path)

    def fail(self, error: BaseException) -> None:
        for connection in _connections.thread_connections():
            if not self.receiver_blocks:  # Otherwise a receiver of task_finished ends its block.
                _connections.abandon_blocks(connection)
            connection.close()  # A timeout may have left a query running.
        if self.threads:
            self.threads.end_task()  # Their locks would block a receiver's queries.
        self.result.errors.append(
            TaskError(
                exception_class_path=f"{type(error).__module__}.{type(error).__qualname__}",
                traceback="".join(traceback.format_exception(error)),
            )
        )
        # Django mails each failure to ADMINS, but a task that postpones itself has not failed.
        is_postponed = isinstance(unwrap(error), drystone.RetryAfter) and not self.is_last
        self.finish(TaskResultStatus.READY if is_postponed else TaskResultStatus.FAILED, error)

    def finish(self, status: TaskResultStatus, error: BaseException | None = None) -> None:
        self.update(status=status, finished_at=timezone.now())
        # A receiver that fails is logged, and must not make a successful task run again.
        signals.task_finished.send_robust(self.sender, task_result=self.result)
        self.restore_locale(error)
        for connection in _connections.thread_connections():
            _connections.renew(connection)
        if self.threads:
            self.threads.end_task()
        close_caches()

    def restore_locale(self, error: BaseException | None) -> None:
        """Return to the language and the time zone that the worker had before the task."""
        if (translation.get_language(), current_zone()) == self.locale:
            return
        # The error may keep a generator within an override, which must not end in a later task.
        if error is not None and error.__traceback__ is not None:
            task_code = getattr(inspect.unwrap(self.result.task.func), "__code__", None)
            for frame, _ in traceback.walk_tb(error.__traceback__):
                # Another coroutine or generator may have passed the error on, and still be in use.
                if frame.f_code is task_code or not frame.f_code.co_flags & RESUMABLE:
                    with contextlib.suppress(RuntimeError):  # The frame still runs.
                        frame.clear()
        language, zone = self.locale
        translation.deactivate()
        if language is None:
            translation.deactivate_all()
        elif language != translation.get_language():
            translation.activate(language)
        timezone.deactivate()
        if zone != current_zone():
            timezone.activate(zone)

    def update(self, **fields: object) -> None:
        """Change the frozen result in place, because the task's context refers to it."""
        for name, value in fields.items():
            object.__setattr__(self.result, name, value)
