"""Tests that no task harms the next, with the node in DRYSTONE_ENDPOINTS and a database."""

import asyncio
import gc
import io
import itertools
import threading
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import django
import django.test
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.cache import caches
from django.core.management import call_command
from django.db import connection, transaction
from django.tasks import signals, task
from django.utils import timezone, translation

if not settings.DATABASES:
    sqlite = {"ENGINE": "django.db.backends.sqlite3", "NAME": "db.sqlite3", "CONN_MAX_AGE": None}
    settings.DATABASES = {"default": sqlite}
django.setup()
gc.disable()  # The tests choose when the collector runs.
steps: list[Callable[[], object]] = []
kept: list[Any] = []
shared_block = transaction.atomic()


@task
def plain(step: int) -> None:
    steps[step]()


@task
async def in_own_thread(step: int) -> None:
    await sync_to_async(steps[step])()


@task
async def in_pool(step: int) -> None:
    await asyncio.to_thread(steps[step])


@task
async def in_executor(step: int) -> None:
    """Unlike asyncio.to_thread, this gives the function no copy of the task's context."""
    await asyncio.get_running_loop().run_in_executor(None, steps[step])


@task
async def fail_in_override(step: int) -> None:
    generator = translate()
    raise ValueError(next(generator))


KINDS = (plain, in_own_thread, in_pool)


def execute(sql: str) -> list[str]:
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return [row[0] for row in cursor.fetchall()] if cursor.description else []


def write(name: str) -> None:
    execute(f"INSERT INTO entries VALUES ('{name}')")


def take_entries() -> list[str]:
    return sorted(execute("DELETE FROM entries RETURNING name"))


def setUpModule() -> None:
    execute("CREATE TABLE entries (name text)")


def work(*tasks: tuple[Any, Callable[[], object]]) -> list[str]:
    """Run each function in its kind of task, and return their statuses."""
    statuses = []

    def receive(task_result: Any, **fields: object) -> None:
        statuses.append(task_result.status)

    for kind, step in tasks:
        steps.append(step)
        kind.enqueue(len(steps) - 1)
    signals.task_finished.connect(receive)
    call_command("drystone_work", "--until-empty", "--max-deliveries=1", stdout=io.StringIO())
    signals.task_finished.disconnect(receive)
    return statuses


def rows(block: Any) -> Iterator[int]:
    with block:
        write("uncommitted")
        transaction.on_commit(lambda: write("hook"))
        yield 1


def translate() -> Iterator[int]:
    with translation.override("de"):
        yield 1


def fail_in_generator() -> None:
    generator = rows(transaction.atomic())
    raise ValueError(next(generator))


def keep_generator() -> None:
    kept.append(rows(transaction.atomic()))
    next(kept[-1])


def keep_shared_block() -> None:
    kept.append(rows(shared_block))
    next(kept[-1])


def book() -> None:
    with shared_block:
        write("debit")
        kept.clear()
        gc.collect(1)
        write("credit")


class IsolationTest(unittest.TestCase):
    def test_open_block_fails_only_its_task(self) -> None:
        nested = transaction.atomic(keep_generator)
        leaks = (fail_in_generator, keep_generator, nested, keep_shared_block)
        for leak, first, second in itertools.product(leaks, KINDS, KINDS):
            with self.subTest(leak=leaks.index(leak), first=first.name, second=second.name):
                statuses = work((first, leak), (second, book))
                self.assertEqual(take_entries(), ["credit", "debit"])
                self.assertEqual(statuses, ["FAILED", "SUCCESSFUL"])

    def test_abandoned_block_cannot_commit(self) -> None:
        statuses = work((plain, keep_generator), (plain, lambda: list(kept.pop())))
        self.assertEqual((statuses, take_entries()), (["FAILED", "FAILED"], []))

    def test_autocommit_returns(self) -> None:
        def commit_by_hand() -> None:
            transaction.set_autocommit(False)
            write("first")
            transaction.commit()

        for kind in KINDS:
            with self.subTest(kind.name), self.assertLogs("drystone", "WARNING") as logs:
                statuses = work((kind, commit_by_hand), (kind, lambda: write("second")))
                self.assertEqual(take_entries(), ["first", "second"])
                self.assertEqual(statuses, 2 * ["SUCCESSFUL"])
                self.assertIn("left autocommit off", logs.output[0])

    def test_pool_keeps_no_broken_connection(self) -> None:
        def break_connection() -> None:
            write("first")
            connection.connection.close()

        work((in_pool, break_connection), (in_pool, lambda: write("second")))
        self.assertEqual(take_entries(), ["first", "second"])

    def test_receivers_may_wrap_a_task_in_a_transaction(self) -> None:
        block = transaction.atomic()

        def begin(**fields: object) -> None:
            block.__enter__()

        def end(**fields: object) -> None:
            block.__exit__(None, None, None)

        for signal, receiver in ((signals.task_started, begin), (signals.task_finished, end)):
            signal.connect(receiver)
            self.addCleanup(signal.disconnect, receiver)
        statuses = work((plain, fail_in_generator), (plain, book))
        self.assertEqual(statuses, ["FAILED", "SUCCESSFUL"])
        self.assertEqual(take_entries(), ["credit", "debit"])

    def test_language_and_zone_return(self) -> None:
        seen = []

        def activate() -> None:
            translation.activate("de")
            timezone.activate("Asia/Tokyo")

        def look() -> None:
            seen.append((translation.get_language(), timezone.get_current_timezone_name()))

        for first, second in itertools.product(KINDS, KINDS):
            work((first, activate), (second, look))
        self.assertEqual(seen, 9 * [(settings.LANGUAGE_CODE, settings.TIME_ZONE)])

    def test_thread_of_the_executor_keeps_only_its_cache(self) -> None:
        backends = set()
        seen = set()

        def use() -> None:
            backends.add((threading.current_thread(), caches["default"]))
            seen.add((translation.get_language(), timezone.get_current_timezone_name()))
            translation.activate("de")
            timezone.activate("Asia/Tokyo")

        # There are more tasks than the executor has threads.
        self.assertEqual(work(*40 * [(in_executor, use)]), 40 * ["SUCCESSFUL"])
        self.assertEqual(seen, {(settings.LANGUAGE_CODE, settings.TIME_ZONE)})
        self.assertEqual(len({thread for thread, _ in backends}), len(backends))
        self.assertEqual(len({backend for _, backend in backends}), len(backends))

    @django.test.override_settings(TIME_ZONE="Without/Data")
    def test_task_needs_no_zone_data(self) -> None:
        self.assertEqual(work(*((kind, lambda: None) for kind in KINDS)), 3 * ["SUCCESSFUL"])

    def test_override_ends_with_its_task(self) -> None:
        def fail() -> None:
            generator = translate()
            raise ValueError(next(generator))

        def write_language() -> None:
            translation.activate("fr")
            gc.collect()
            write(translation.get_language())

        for kind in (plain, fail_in_override):
            work((kind, fail), (plain, write_language))
            self.assertEqual(take_entries(), ["fr"])

    def test_async_task_with_a_language_keeps_its_error(self) -> None:
        def fail() -> None:
            translation.activate("de")
            raise ValueError("the cause")

        with self.assertLogs("drystone") as logs:
            work((in_own_thread, fail))
        self.assertIn("the cause", logs.output[0])
        self.assertNotIn("RuntimeError", "".join(logs.output))

    def test_own_thread_commits_in_a_block_that_a_task_abandons(self) -> None:
        block = transaction.atomic()
        has_entered, may_leave = threading.Event(), threading.Event()

        def commit_later() -> None:
            with block:
                has_entered.set()
                may_leave.wait()
                write("thread")
            connection.close()

        def abandon() -> None:
            kept.append(rows(block))
            next(kept[-1])

        with ThreadPoolExecutor() as threads:
            done = threads.submit(commit_later)
            has_entered.wait()
            work((plain, abandon))
            may_leave.set()
            done.result()
        self.assertEqual(take_entries(), ["thread"])

    def test_transaction_around_the_worker_survives(self) -> None:
        with transaction.atomic():
            write("caller")
            work((plain, lambda: write("task")))
        self.assertEqual(take_entries(), ["caller", "task"])


class WorkerInTestCaseTest(django.test.TestCase):
    def test_transaction_of_the_test_survives(self) -> None:
        write("test")
        statuses = work((plain, lambda: 1 / 0), (plain, book))
        self.assertEqual(statuses, ["FAILED", "SUCCESSFUL"])
        self.assertEqual(take_entries(), ["credit", "debit", "test"])
