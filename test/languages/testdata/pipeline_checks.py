"""Tests what is particular to Python in pipelines, against the node in DRYSTONE_ENDPOINTS.

The scenarios on which all clients must agree are in pipelinerules_test.go.
"""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import copy
import dataclasses
import json
import logging
import os
import pickle
import threading
import time
import unittest
import urllib.request
from collections.abc import AsyncIterator, Callable, Iterator
from datetime import datetime, timedelta, timezone
from typing import Any

import drystone
from drystone import InvalidStepError, Job

HOUR = timedelta(hours=1)
trace: contextvars.ContextVar[str] = contextvars.ContextVar("trace", default="none")
logging.getLogger("drystone").addHandler(logging.NullHandler())


def call_node(path: str, body: object = None, method: str | None = None) -> Any:
    url = f"http://{os.environ['DRYSTONE_ENDPOINTS']}/v1/{path}"
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request) as response:
        return json.load(response)


class PipelineTest(unittest.TestCase):
    def setUp(self) -> None:
        self.connect()

    def connect(self, **options: Any) -> None:
        self.client = drystone.Client(**options)
        self.first = self.queue("first")
        self.next = self.queue("next")

    def stack(self, name: str) -> str:
        return f"{self._testMethodName}-{name}"

    def queue(self, name: str) -> "drystone.Queue[Any]":
        return drystone.Queue(self.client, self.stack(name))

    def run_jobs(self, handler: Callable[[Any, Job], object], *names: str, **options: Any) -> None:
        for name in names:
            self.first.enqueue(name, unique=name)
        defaults: dict[str, Any] = {"history": HOUR, "max_deliveries": 1, "backoff": timedelta()}
        self.first.work(handler, until_empty=True, **defaults | options)

    def drain(self, queue: "drystone.Queue[Any]") -> list[Any]:
        values = []
        queue.work(lambda value, job: values.append(value), until_empty=True)
        return values

    def errors(self, name: str) -> list[str | None]:
        return [run.error for run in self.first.history(name).runs]


class StepsTest(PipelineTest):
    def test_each_kind_of_handler_stages(self) -> None:
        def stage(value: str, job: Job) -> None:
            self.next.enqueue_on_ack(job, value)
            job.set_result(value)

        async def coroutine(value: str, job: Job) -> None:
            await asyncio.sleep(0)
            await asyncio.to_thread(stage, value, job)

        def generator(value: str, job: Job) -> Iterator[None]:
            yield
            stage(value, job)

        async def async_generator(value: str, job: Job) -> AsyncIterator[None]:
            yield
            stage(value, job)

        with concurrent.futures.ThreadPoolExecutor() as threads:
            handlers: dict[str, Callable[[str, Job], object]] = {
                "def": stage,
                "coroutine": coroutine,
                "generator": generator,
                "async generator": async_generator,
                "future": lambda value, job: threads.submit(stage, value, job),
            }
            self.run_jobs(lambda value, job: handlers[value](value, job), *handlers)
        self.assertEqual(self.drain(self.next), list(handlers))
        self.assertEqual([self.first.result(name) for name in handlers], list(handlers))

    def test_return_value_is_not_stored(self) -> None:
        began = datetime.now(timezone.utc)
        self.run_jobs(lambda value, job: "secret", "a")
        self.assertIsNone(self.first.result("a"))
        [run] = self.first.history("a").runs
        self.assertTrue(began <= run.began <= run.ended <= datetime.now(timezone.utc), run)
        self.assertTrue(run.worker.endswith(f":{os.getpid()}"), run)

    def test_timeout_discards_the_steps_and_is_recorded(self) -> None:
        def handle(value: str, job: Job) -> object:
            self.next.enqueue_on_ack(job, value)
            if value == "async":
                return asyncio.sleep(600)
            with contextlib.suppress(BaseException):
                time.sleep(600)
            while value == "goes on" and self.first.history(value).state != "dead":
                time.sleep(0.05)
            return None

        names = ("async", "returns", "goes on")
        self.run_jobs(handle, *names, timeout=timedelta(seconds=0.2))
        self.assertEqual(self.drain(self.next), [])
        for name in names:
            self.assertEqual(self.errors(name), ["the job exceeded its timeout of 0.2 s"])

    def test_steps_that_would_be_lost_are_refused(self) -> None:
        jobs = []

        def handle(value: str, job: Job) -> None:
            jobs.append(job)
            json.dumps(dataclasses.asdict(job))
            for other in (pickle.loads(pickle.dumps(job)), copy.deepcopy(job)):
                self.assertEqual(other, job)
                self.assertRaisesRegex(InvalidStepError, "a copy", other.set_result, 1)
            if (child := os.fork()) == 0:
                try:
                    job.set_result(1)
                except InvalidStepError:
                    os._exit(0)
                os._exit(1)
            self.assertEqual(os.waitpid(child, 0)[1], 0)

        self.run_jobs(handle, "a")
        self.assertEqual(self.errors("a"), [None])
        with self.assertRaisesRegex(InvalidStepError, "already ended"):
            self.next.enqueue_on_ack(jobs[0], 1)

    def test_invalid_step_is_not_retried(self) -> None:
        follow: Any = self.next.enqueue_on_ack
        arrive: Any = self.next.arrive
        calls: dict[str, Callable[[Job], object]] = {
            "not JSON serializable": lambda job: follow(job, {1}),
            "Convert the result": lambda job: job.set_result({1}),
            "surrogates": lambda job: job.set_result("\ud800"),
            "must be a datetime.timedelta": lambda job: follow(job, 1, delay=5),
            "ten years": lambda job: follow(job, 1, delay=timedelta(days=4000)),
            "first argument": lambda job: follow(1, job),
            "part must be a str": lambda job: arrive(job, "name", 7),
            "unique must be a str": lambda job: arrive(job, 7, "part"),
        }
        self.run_jobs(lambda value, job: calls[value](job), *calls, max_deliveries=5)
        for name in calls:
            [error] = self.errors(name)
            self.assertRegex(error or "", f"^InvalidStepError: .*{name}")

    def test_values_keep_their_bytes(self) -> None:
        raw = drystone.Queue(self.client, self.stack("raw é/?"), encode=bytes, decode=bytes)
        raw.enqueue_when(["é /?%"], b"\xff when", unique="a/b@é", keep=HOUR)
        raw.enqueue(b"\xfe first", first=True)
        self.assertEqual(raw.history("a/b@é").missing, ["é /?%"])
        result = {"text": "<é>\n\x00\u2028", "large": 1 << 70}

        def handle(value: str, job: Job) -> None:
            raw.enqueue_on_ack(job, b"\x00\xff")
            raw.arrive(job, "a/b@é", "é /?%")
            job.set_result(result)

        self.run_jobs(handle, "a", "a@1")
        self.assertEqual(self.drain(raw), [b"\xfe first", b"\x00\xff", b"\xff when", b"\x00\xff"])
        self.assertEqual(self.first.result("a"), result)
        self.assertEqual(self.errors("a"), [None])

    def test_stop_ends_the_wait_for_space(self) -> None:
        stop = threading.Event()
        quota = call_node("settings")["max_data_bytes"]
        self.addCleanup(call_node, "settings", {"max_data_bytes": quota}, "PUT")

        def handle(value: str, job: Job) -> None:
            call_node("settings", {"max_data_bytes": 1}, "PUT")
            self.next.enqueue_on_ack(job, 100_000 * "x")
            stop.set()

        with self.assertLogs("drystone") as logs:
            self.run_jobs(handle, "a", stop=stop)
        self.assertIn("named 'a' will run again", logs.output[-1])
        self.assertEqual(self.first.history("a"), drystone.History("waiting", [], []))
        with self.assertRaises(drystone.RefusedError) as refusal:
            self.next.enqueue_when(["a"], 1, unique="b", keep=HOUR)
        self.assertEqual(refusal.exception.code, "no_space")


class WrapTest(PipelineTest):
    def test_wrap_surrounds_the_whole_run(self) -> None:
        events = []

        @contextlib.contextmanager
        def wrap(job: Job) -> Iterator[None]:
            token = trace.set(job.value.decode())
            try:
                yield
            except BaseException as error:
                events.append(type(error).__name__)
                raise
            finally:
                trace.reset(token)
                if job.unique and "hangs" not in job.unique:
                    events.append(self.first.history(job.unique).state)

        def note(value: str) -> None:
            events.append(trace.get())
            if value == "def hangs":
                time.sleep(600)

        async def coroutine(value: str) -> None:
            await asyncio.sleep(600 if value == "async hangs" else 0)
            note(value)

        def handle(value: str, job: Job) -> object:
            return (coroutine if value.startswith("async") else note)(value)

        self.connect(wrap=wrap)
        drystone.Queue(self.client, self.stack("first"), encode=str).enqueue("{", unique="invalid")
        self.run_jobs(handle, "def", "async")
        self.assertEqual(events, ["GiveUp", "reserved", '"def"', "reserved", '"async"', "reserved"])
        events.clear()
        self.run_jobs(handle, "def hangs", "async hangs", timeout=timedelta(seconds=2))
        self.assertEqual(events, ['"def hangs"', "JobTimeout", "CancelledError"])

    def test_hidden_error_discards_the_handlers_steps(self) -> None:
        leftovers = []

        @contextlib.contextmanager
        def wrap(job: Job) -> Iterator[None]:
            self.next.enqueue_on_ack(job, "before")
            with contextlib.suppress(KeyError):
                yield
            self.next.enqueue_on_ack(job, "after")

        async def handle(value: str, job: Job) -> None:
            self.next.enqueue_on_ack(job, value)
            job.set_result(value)
            if value == "fails":
                leftovers.append(asyncio.create_task(asyncio.sleep(600)))
                raise KeyError

        self.connect(wrap=wrap)
        self.run_jobs(handle, "ok", "fails")
        self.connect()
        self.assertEqual(self.drain(self.next), ["before", "ok", "after", "before", "after"])
        self.assertEqual([self.first.result("ok"), self.first.result("fails")], ["ok", None])
        self.assertTrue(leftovers[0].cancelled())

    def test_error_of_wrap_fails_the_job(self) -> None:
        @contextlib.contextmanager
        def wrap(job: Job) -> Iterator[None]:
            yield
            raise OSError("no collector")

        self.connect(wrap=wrap)
        self.run_jobs(lambda value, job: self.next.enqueue_on_ack(job, value), "a")
        self.connect()
        self.assertEqual(self.errors("a"), ["OSError: no collector"])
        self.assertEqual(self.drain(self.next), [])


class QueueTest(PipelineTest):
    def test_newest_first_job_runs_first(self) -> None:
        self.next.enqueue("old")
        self.assertEqual(self.next.enqueue("one", first=True), drystone.Enqueued(None, False))
        self.assertFalse(self.next.enqueue("named", first=True, unique="n").duplicate)
        self.assertTrue(self.next.enqueue("again", first=True, unique="n").duplicate)
        self.next.enqueue_many(["a", "b"], options=lambda value: {"first": True})
        self.next.enqueue_many(["c", "d"], options=lambda value: {"first": True, "unique": value})
        self.assertEqual(self.drain(self.next), ["d", "c", "b", "a", "named", "one", "old"])

    def test_parts_around_the_limits_of_a_request(self) -> None:
        for count in (1, 124, 125, 128, 129, 252, 253, 1001):
            name = str(count)
            parts = [str(number) for number in range(count)]
            enqueued = self.next.enqueue_when(iter(parts), 1, unique=name, keep=HOUR)
            self.assertEqual(enqueued, drystone.Enqueued(None, False))
            self.assertEqual(self.next.history(name).missing, sorted(parts))
            self.assertTrue(self.next.enqueue_when(parts, 1, unique=name, keep=HOUR).duplicate)
        self.assertTrue(self.next.enqueue_when([], "at once", unique="0", keep=HOUR).job)
        self.assertEqual(self.drain(self.next), ["at once"])

    def test_late_failures_share_a_record(self) -> None:
        def handle(value: str, job: Job) -> None:
            raise ValueError(2000 * "é")

        self.run_jobs(handle, "a", max_deliveries=23)
        history = self.first.history("a")
        self.assertEqual(history.state, "dead")
        self.assertEqual([run.delivery for run in history.runs], [*range(1, 21), 23])
        self.assertEqual(history.runs[0].error, "ValueError: " + 506 * "é")
        self.assertRaises(drystone.NoSuchJobError, self.first.result, "a")

    def test_foreign_keys_are_reported(self) -> None:
        for key in ("next.when%2Fa", "next.runs%2Fb@done"):
            call_node("kv/" + self.stack(key), {"value": "[]"}, "PUT")
        self.assertRaisesRegex(ValueError, "not the head", self.next.history, "a")
        self.assertRaisesRegex(ValueError, "not the record", self.next.result, "b")
        longest = drystone.Queue(self.client, 512 * "q")
        for read in (longest.history, longest.result):
            self.assertRaises(drystone.NoSuchJobError, read, "a")
        self.assertFalse(longest.abandon("a"))


if __name__ == "__main__":
    unittest.main()
