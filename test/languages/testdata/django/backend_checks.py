"""Tests the backend against the node in DRYSTONE_ENDPOINTS, without a database."""

import asyncio
import io
import json
import os
import time
import unittest.mock
import urllib.request
from datetime import datetime, timedelta
from typing import Any

import django
from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError, call_command
from django.tasks import TaskContext, default_task_backend, signals, task
from django.tasks.exceptions import InvalidTask
from django.test import override_settings
from django.utils import timezone

import drystone

django.setup()
calls: list[Any] = []


@task
def add(first: int, second: int = 0) -> int:
    calls.append(first + second)
    return first + second


@task(takes_context=True)
async def fail_once(context: TaskContext) -> object:
    calls.append((context.attempt, context.task_result.id))
    if context.attempt == 1:
        raise drystone.RetryAfter(timedelta())
    return object()  # This is not JSON.


@task
def hang() -> None:
    time.sleep(600)


@task
async def hang_async() -> None:
    try:
        await asyncio.sleep(600)
    except asyncio.CancelledError:
        calls.append("cancelled")
        raise


@task
async def outlast_timeout() -> None:
    def call() -> None:
        time.sleep(2)
        calls.append("the call has ended")

    await asyncio.to_thread(call)


@task
def quote(text: str) -> None:
    raise ValueError(text)


@task
def forget_to_await() -> object:
    return (step for step in range(2))


def not_a_task() -> None:
    calls.append("not a task")


def with_options(**options: object) -> Any:
    backend = {"BACKEND": "drystone_django.Backend", "OPTIONS": options}
    return override_settings(TASKS={"default": backend})


def call_node(method: str, path: str) -> Any:
    url = f"http://{os.environ['DRYSTONE_ENDPOINTS']}/v1/{path}"
    with urllib.request.urlopen(urllib.request.Request(url, method=method)) as response:
        return json.load(response)


class BackendTest(unittest.TestCase):
    def setUp(self) -> None:
        calls.clear()
        self.queue = default_task_backend.queue("default")
        self.events: list[tuple[str, Any]] = []
        for signal in (signals.task_enqueued, signals.task_started, signals.task_finished):
            signal.connect(self.receive)
            self.addCleanup(signal.disconnect, self.receive)

    def receive(self, task_result: Any, **fields: object) -> None:
        self.events.append((task_result.status, task_result))

    def work(self, *arguments: str) -> None:
        call_command("drystone_work", "--until-empty", *arguments, stdout=io.StringIO())

    def take_dead_errors(self) -> list[str]:
        dead = call_node("GET", "stacks/default/dead")["dead"]
        call_node("DELETE", "stacks/default.dead")
        return sorted(letter["error"] for letter in dead)

    def test_stored_format_and_signals(self) -> None:
        result = add.enqueue(1, second=2)
        [stored] = call_node("GET", "stacks/default/items")["values"]
        fields = {"id": result.id, "args": [1], "kwargs": {"second": 2}}
        fields["enqueued_at"] = result.enqueued_at.isoformat()
        self.assertEqual(json.loads(stored), {"task": "backend_checks.add", **fields})
        self.work()
        self.assertEqual([status for status, _ in self.events], ["READY", "RUNNING", "SUCCESSFUL"])
        finished = self.events[-1][1]
        self.assertEqual((calls, finished.id, finished.return_value), ([3], result.id, 3))

    def test_async_task_is_retried_with_its_context(self) -> None:
        result = asyncio.run(fail_once.aenqueue())
        self.work()
        self.assertEqual(calls, [(1, result.id), (2, result.id)])
        statuses = [status for status, _ in self.events]
        self.assertEqual(statuses, ["READY", "RUNNING", "READY", "RUNNING", "SUCCESSFUL"])
        self.assertIs(self.events[2][1].errors[0].exception_class, drystone.RetryAfter)

    def test_postponement_fails_in_the_last_delivery(self) -> None:
        fail_once.enqueue()
        self.work("--max-deliveries=1")
        self.assertEqual((self.events[-1][0], len(self.take_dead_errors())), ("FAILED", 1))

    def test_deferred_task_waits(self) -> None:
        for use_tz in (True, False):
            with override_settings(USE_TZ=use_tz, TIME_ZONE="Asia/Tokyo"):
                due: datetime = timezone.now() + timedelta(seconds=0.5)
                result = add.using(run_after=due).enqueue(1)
                self.work()
                finished = self.events[-1][1]
                self.assertGreaterEqual(finished.started_at, due)
                self.assertEqual(finished.task.run_after, due)
                self.assertEqual(finished.enqueued_at, result.enqueued_at)

    def test_job_without_valid_times_runs(self) -> None:
        job = {"task": "backend_checks.add", "id": "1", "args": [1], "kwargs": {}}
        self.queue.enqueue_many([job, {**job, "enqueued_at": 17, "run_after": "soon"}])
        self.work()
        self.assertEqual(calls, [1, 1])
        times = {(result.enqueued_at, result.task.run_after) for _, result in self.events}
        self.assertEqual(times, {(None, None)})

    def test_unknown_queue_warns(self) -> None:
        with self.assertLogs("drystone", "WARNING") as logs:
            default_task_backend.queue("misspelt")
        self.assertIn("no queue 'misspelt'", logs.output[0])

    def test_timeout_ends_both_kinds_of_task(self) -> None:
        hang.enqueue()
        hang_async.enqueue()
        self.work("--timeout=1", "--max-deliveries=1")
        self.assertEqual(self.take_dead_errors(), 2 * ["the job exceeded its timeout of 1 s"])
        self.assertEqual([status for status, _ in self.events].count("FAILED"), 2)
        self.assertEqual(calls, ["cancelled"])

    def test_only_declared_tasks_run(self) -> None:
        paths = ["backend_checks.not_a_task", "os.abort", "unittest.__main__.main", "abort", ".os"]
        jobs: list[object] = [{"task": p, "id": "1", "args": [], "kwargs": {}} for p in paths]
        jobs += [[], {"task": "backend_checks.add", "id": "1", "args": "1", "kwargs": {}}]
        self.queue.enqueue_many(jobs)
        self.work()  # Retries would take hours.
        self.assertEqual([error[:7] for error in self.take_dead_errors()], len(jobs) * ["GiveUp:"])
        self.assertEqual((calls, self.events), ([], []))

    def run_group_in_old_release(self, *arguments: str) -> None:
        job = {"task": "backend_checks.add", "id": "1", "args": [1], "kwargs": {}}
        self.queue.enqueue(job, group="account", group_concurrency=1)
        self.queue.enqueue(job | {"args": [2]}, group="account", group_concurrency=1)
        # The first delivery meets a release in which the function is not a task yet.
        found = [not_a_task, add, add]
        with unittest.mock.patch("drystone_django._jobs.import_string", side_effect=found):
            self.work(*arguments)

    def test_ordered_group_waits_for_a_task_without_a_limit(self) -> None:
        self.run_group_in_old_release("--max-deliveries=0")
        self.assertEqual(calls, [1, 2])

    def test_ordered_group_waits_for_a_task_by_default(self) -> None:
        self.run_group_in_old_release()
        self.assertEqual(calls, [1, 2])

    def test_ordered_group_skips_a_task_under_a_chosen_limit(self) -> None:
        self.run_group_in_old_release("--max-deliveries=20")
        self.assertEqual((calls, len(self.take_dead_errors())), ([2], 1))

    def test_ordered_group_waits_for_a_thread_after_the_timeout(self) -> None:
        for name, args in ("outlast_timeout", []), ("add", [1]):
            job = {"task": f"backend_checks.{name}", "id": "1", "args": args, "kwargs": {}}
            self.queue.enqueue(job, group="account", group_concurrency=1)
        self.work("--timeout=1", "--max-deliveries=1")
        self.assertEqual(calls, ["the call has ended", 1])
        self.assertEqual(self.take_dead_errors(), ["the job exceeded its timeout of 1 s"])

    def test_djangos_log_of_a_failure_is_escaped(self) -> None:
        quote.enqueue("anna\x1b[2J\nforged")
        with self.assertLogs("django.tasks", "ERROR") as logs:
            self.work("--max-deliveries=1")
        self.take_dead_errors()
        self.assertIn("ValueError: anna\\x1b[2J\n    forged", logs.output[0])

    def test_unknown_task_is_retried(self) -> None:
        self.queue.enqueue({"task": "backend_checks.later", "id": "1", "args": [], "kwargs": {}})
        self.work("--max-deliveries=2")
        self.assertEqual(call_node("GET", "stacks/default/dead")["dead"][0]["deliveries"], 2)
        self.assertIn("ImportError", self.take_dead_errors()[0])

    def test_task_whose_body_has_not_run_fails(self) -> None:
        forget_to_await.enqueue()
        self.work("--max-deliveries=1")
        self.assertIn("without running it", self.take_dead_errors()[0])

    def test_failing_receiver_repeats_no_task(self) -> None:
        def fail(**fields: object) -> None:
            raise RuntimeError("a bug in the receiver")

        signals.task_finished.connect(fail)
        self.addCleanup(signals.task_finished.disconnect, fail)
        add.enqueue(1)
        self.work()
        self.assertEqual(calls, [1])

    def test_enqueue_refuses_what_no_worker_could_run(self) -> None:
        self.assertRaises(InvalidTask, task(not_a_task).enqueue)
        with unittest.mock.patch.object(add.func, "__module__", "__main__"):
            self.assertRaisesRegex(InvalidTask, "Move it to a module", add.enqueue, 1)
        self.assertRaises(InvalidTask, add.using, priority=1)
        self.assertRaises(TypeError, add.enqueue, object())
        self.assertRaises(NotImplementedError, add.get_result, "1")
        self.assertEqual(self.events, [])

    def test_options(self) -> None:
        with with_options(endpoint="x", retry_for="10"):
            ids = [error.id for error in default_task_backend.check()]
            self.assertEqual(ids, ["drystone_django.E001", "drystone_django.E002"])
            self.assertRaisesRegex(ImproperlyConfigured, "'endpoint'", add.enqueue, 1)
        with with_options(ca="missing.pem"):
            self.assertEqual(list(default_task_backend.check()), [])
            self.assertRaisesRegex(ImproperlyConfigured, "missing.pem", add.enqueue, 1)

    def test_command_explains_mistakes(self) -> None:
        for arguments, message in [
            (["mails"], "Add it to 'QUEUES'"),
            (["--backend=immediate"], "uses ImmediateBackend"),
            (["--backend=other"], "no backend 'other'"),
            (["--timeout=1m"], "positive number of seconds"),
            (["--timeout=2", "--kill-after=2"], "longer than --timeout"),
            (["--max-deliveries=-1"], "must not be negative"),
        ]:
            self.assertRaisesRegex(CommandError, message, self.work, *arguments)
