"""Jobs of ordered groups, which are not given up by default, and outlast their timeout."""

import asyncio
import concurrent.futures
import contextlib
import threading
import time
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import drystone
from drystone import _handlers, _timeout
from scripted import WAIT_SECONDS, LoopTestCase, TestCase, ack, nack, throw

TIMEOUT = timedelta(milliseconds=300)
TIMED_OUT = nack(error="the job exceeded its timeout of 0.3 s")
MARK = "Drystone-Default-Limit"

Handler = Callable[[Any, drystone.Job], object]


class LimitTest(TestCase):
    def run_job(self, handler: Handler, fields: dict[str, Any], **options: Any) -> dict[str, Any]:
        """Run one job with these fields, and return the fields that end it."""
        self.node.requests.clear()
        self.records.clear()
        self.node.script("reserve", self.node.job(1, **fields))
        [(_, result)] = self.drain(handler, **options)
        del result["lease"]
        return result

    def test_only_a_default_limit_is_marked(self) -> None:
        for options, limit, mark in [
            ({}, 20, "true"),
            ({"max_deliveries": 20}, 20, None),
            ({"max_deliveries": None}, 0, None),
        ]:
            self.run_job(lambda value, job: None, {}, **options)
            reserve = self.node.received("reserve")[0]
            [refill] = self.node.received("txn")
            self.assertEqual(reserve.fields["max_deliveries"], limit)
            self.assertEqual([reserve.headers.get(MARK), refill.headers.get(MARK)], [mark, mark])

    def test_log_follows_the_limit_of_the_job(self) -> None:
        for fields, options, consequence in [
            ({"ordered": True}, {}, "will be retried"),
            ({"ordered": True}, {"max_deliveries": 20}, "becomes a dead letter"),
            ({}, {}, "becomes a dead letter"),
        ]:
            fields["deliveries"] = 20
            self.run_job(lambda value, job: throw(OSError()), fields, **options)
            self.assertIn(consequence, self.log())

    def test_failure_to_decode_is_marked_only_for_a_spared_job(self) -> None:
        for fields, options, error, want in [
            ({"ordered": True}, {}, KeyError(), {"undecodable": True}),
            ({"ordered": True}, {}, drystone.GiveUp(), {"dead": True}),
            ({"ordered": True}, {"max_deliveries": 20}, KeyError(), {"dead": True}),
            ({"ordered": True}, {"max_deliveries": None}, KeyError(), {}),
            ({}, {}, KeyError(), {"dead": True}),
        ]:
            self.queue = drystone.Queue(self.client, "mails", decode=lambda data: throw(error))
            result = self.run_job(lambda value, job: None, fields, **options)
            self.assertIn("the value does not decode", result.pop("error"))
            self.assertEqual(result, want)
            self.assertEqual("becomes a dead letter" in self.log(), "dead" in want)

    def test_handler_can_give_up(self) -> None:
        result = self.run_job(lambda value, job: throw(drystone.GiveUp()), {"ordered": True})
        self.assertEqual(result, {"error": "GiveUp", "dead": True})


class TimeoutTest(LoopTestCase):
    def setUp(self) -> None:
        super().setUp()
        self.tune(_timeout, GRACE_SECONDS=0.01)
        self.tune(_handlers, CLEANUP_SECONDS=0.01)
        self.pool = concurrent.futures.ThreadPoolExecutor(1)
        self.addCleanup(self.pool.shutdown)
        self.results_at_end: list[object] = []

    def slow_call(self) -> None:
        """Outlast the timeout and two more renewals, and record the node's results by then."""
        self.await_condition(lambda: "group waits" in self.log() or self.node.results())
        renewals = len(self.node.received("extend")) + 2
        self.await_condition(
            lambda: len(self.node.received("extend")) >= renewals or self.node.results()
        )
        self.results_at_end.append(self.node.results())

    def assert_keeps_lease(
        self, handler: Handler, want: object = TIMED_OUT, **options: Any
    ) -> None:
        self.node.script("reserve", self.node.job(1, ordered=True))
        options.setdefault("timeout", TIMEOUT)
        results = self.drain(handler, lease=timedelta(seconds=1), **options)
        self.assertEqual(results, [want])
        self.assertEqual(self.results_at_end, [[]])
        self.assertNotIn("run_in_executor", vars(self.loop))

    def test_late_success_is_acknowledged(self) -> None:
        self.pool.submit(self.assert_keeps_lease, lambda *_: self.slow_call(), ack()).result()

    def test_late_failure_in_a_thread(self) -> None:
        def handle(value: object, job: drystone.Job) -> None:
            self.slow_call()
            job.check_lease()

        self.pool.submit(self.assert_keeps_lease, handle).result()

    def test_swallowed_check_is_no_success(self) -> None:
        def handle(value: object, job: drystone.Job) -> None:
            self.slow_call()
            with contextlib.suppress(drystone.LeaseLostError):
                job.check_lease()

        self.pool.submit(self.assert_keeps_lease, handle).result()

    def test_swallowed_cancellation_is_no_success(self) -> None:
        async def handle(value: object, job: drystone.Job) -> None:
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.to_thread(self.slow_call)

        self.assert_keeps_lease(handle)

    def test_timeout_that_a_wrap_hides(self) -> None:
        client = drystone.Client(
            self.node.address, wrap=lambda job: contextlib.suppress(BaseException)
        )
        self.queue = drystone.Queue(client, "mails")
        self.assert_keeps_lease(lambda value, job: asyncio.to_thread(self.slow_call))

    async def fail_beside_a_call(self, value: object, job: drystone.Job) -> None:
        began = threading.Event()

        def call() -> None:
            began.set()
            self.slow_call()

        async def fail() -> None:
            self.assertTrue(began.wait(WAIT_SECONDS))
            raise OSError()

        await asyncio.gather(asyncio.to_thread(call), fail())

    def test_failure_without_a_timeout(self) -> None:
        self.assert_keeps_lease(self.fail_beside_a_call, nack(error="OSError"), timeout=None)
        self.assertIn("so its group waits: 'OSError'", self.log())

    def test_failure_before_the_timeout(self) -> None:
        hour = timedelta(hours=1)
        self.assert_keeps_lease(self.fail_beside_a_call, nack(error="OSError"), timeout=hour)

    def test_function_during_a_stop_and_with_a_chosen_limit(self) -> None:
        stop = threading.Event()

        def handle(value: object, job: drystone.Job) -> None:
            stop.set()
            with contextlib.suppress(_timeout.JobTimeout):
                time.sleep(WAIT_SECONDS)
            self.slow_call()

        self.assert_keeps_lease(handle, stop=stop, max_deliveries=1)

    def test_future(self) -> None:
        self.assert_keeps_lease(lambda value, job: self.pool.submit(self.slow_call))

    def test_call_in_the_default_executor(self) -> None:
        self.assert_keeps_lease(lambda value, job: asyncio.to_thread(self.slow_call))

    def test_call_in_another_executor(self) -> None:
        self.assert_keeps_lease(lambda *_: self.loop.run_in_executor(self.pool, self.slow_call))

    def test_call_that_needs_the_loop(self) -> None:
        def call() -> None:
            self.await_condition(lambda: "group waits" in self.log())
            asyncio.run_coroutine_threadsafe(asyncio.sleep(0), self.loop).result(WAIT_SECONDS)
            self.slow_call()

        self.assert_keeps_lease(lambda value, job: asyncio.to_thread(call))

    def test_task_that_ignores_its_cancellation(self) -> None:
        async def go_on() -> None:
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(WAIT_SECONDS)
            await asyncio.wrap_future(self.pool.submit(self.slow_call))

        async def handle(value: object, job: drystone.Job) -> None:
            await asyncio.shield(go_on())

        self.assert_keeps_lease(handle)

    def test_queued_call_never_begins(self) -> None:
        self.loop.set_default_executor(self.pool)

        def handle(value: object, job: drystone.Job) -> object:
            executors = [None, None, self.pool]
            calls = [self.loop.run_in_executor(executor, self.slow_call) for executor in executors]
            return asyncio.gather(*calls)

        self.assert_keeps_lease(handle)
        self.pool.shutdown()
        self.assertEqual(self.results_at_end, [[]])

    def test_tracked_calls_keep_their_results_and_errors(self) -> None:
        async def handle(value: object, job: drystone.Job) -> None:
            for executor in None, self.pool:
                self.assertEqual(await self.loop.run_in_executor(executor, abs, -7), 7)
                with self.assertRaises(KeyError):
                    await self.loop.run_in_executor(executor, throw, KeyError())

        self.node.script("reserve", self.node.job(1, ordered=True))
        self.assertEqual(self.drain(handle, timeout=timedelta(hours=1)), [ack()])

    def test_other_job_fails_while_its_call_goes_on(self) -> None:
        results = self.drain(lambda *_: self.pool.submit(self.slow_call), 1, timeout=TIMEOUT)
        self.pool.shutdown()
        self.assertEqual(results, [TIMED_OUT])
        self.assertEqual(self.results_at_end, [[TIMED_OUT]])
