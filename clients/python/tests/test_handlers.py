"""Handlers whose call does not run the job: coroutines, generators and futures."""

import asyncio
import concurrent.futures
import functools

import drystone
from drystone import _handlers
from scripted import LoopTestCase, ack, nack, throw


async def throw_async(error):
    raise error


class KindsTest(LoopTestCase):
    def test_job_has_run_before_its_ack(self):
        ran = []

        async def coroutine(name):
            await asyncio.sleep(0)
            ran.append(name)

        async def nested(name):
            return coroutine(name)

        def generator(name):
            yield
            yield coroutine(name)

        async def async_generator(name):
            yield
            yield coroutine(name)

        class Pool:
            def __init__(self, name):
                self.name = name

            def __await__(self):
                yield from coroutine(self.name).__await__()
                return self

        with concurrent.futures.ThreadPoolExecutor() as threads:
            kinds = {
                "coroutine": coroutine,
                "nested": nested,
                "generator": generator,
                "async generator": async_generator,
                "awaitable": Pool,
                "future": lambda name: asyncio.gather(coroutine(name)),
                "thread": lambda name: threads.submit(coroutine, name),
                "own loop": lambda name: asyncio.run(coroutine(name)),
                "after own loop": coroutine,
            }
            results = self.drain(lambda name, job: kinds[name](name), *kinds)
        self.assertEqual(ran, list(kinds))
        self.assertEqual(results, [ack(101 + i) for i in range(len(kinds))])

    def test_failures(self):
        with concurrent.futures.ThreadPoolExecutor() as threads:
            for kind, reason in [
                (lambda: throw_async(ValueError()), "ValueError"),
                (lambda: throw_async(SystemExit(0)), "SystemExit"),
                (lambda: threads.submit(throw, ValueError()), "ValueError"),
                (lambda: drystone.GiveUp("returned"), "GiveUp: returned"),
                (lambda: throw_async, "without calling it"),
                (lambda: functools.partial(throw_async), "without calling it"),
            ]:
                _, fields = self.drain(lambda value, job: kind(), 1)[-1]
                self.assertIn(reason, fields["error"])

    def test_jobs_share_the_loop_that_the_program_has_set(self):
        loops = []

        async def handle(value, job):
            loops.append(asyncio.get_running_loop())

        self.drain(handle, 1, 2)
        self.assertEqual(loops, [self.loop, self.loop])

    def test_closed_loop_is_replaced(self):
        self.loop.close()
        self.assertEqual(self.drain(lambda value, job: asyncio.sleep(0), 1), [ack()])


class FailedJobTest(LoopTestCase):
    async def step(self):
        try:
            await asyncio.sleep(1000)
        finally:
            await asyncio.sleep(0.01)
            self.results_at_cleanup = self.node.results()

    def assert_step_ends_before_the_nack(self, handler, reason):
        self.assertEqual(self.drain(handler, 1), [nack(error=reason)])
        self.assertEqual(self.results_at_cleanup, [])
        self.assertEqual(asyncio.all_tasks(self.loop), set())

    def test_gather_within_a_coroutine(self):
        async def handle(value, job):
            await asyncio.gather(self.step(), throw_async(ValueError()))

        self.assert_step_ends_before_the_nack(handle, "ValueError")

    def test_gather_from_a_function(self):
        def handle(value, job):
            return asyncio.gather(self.step(), throw_async(ValueError()))

        self.assert_step_ends_before_the_nack(handle, "ValueError")

    def test_exit_in_another_task(self):
        async def handle(value, job):
            task = asyncio.create_task(throw_async(SystemExit(0)))
            task.add_done_callback(asyncio.Task.exception)
            await self.step()

        self.assert_step_ends_before_the_nack(handle, "SystemExit: 0")

    def test_tasks_of_earlier_jobs_survive(self):
        pool = [self.loop.create_task(asyncio.sleep(1000))]

        async def handle(value, job):
            if value == "fail":
                raise ValueError
            pool.append(asyncio.create_task(asyncio.sleep(1000)))

        self.drain(handle, "fail", "open", "fail")
        self.assertEqual([task.done() for task in pool], [False, False])

    def test_task_that_ignores_its_cancellation_does_not_stop_the_worker(self):
        self.tune(_handlers, CLEANUP_SECONDS=0.05)

        async def stubborn():
            try:
                await asyncio.sleep(1000)
            except asyncio.CancelledError:
                await asyncio.sleep(1000)

        async def handle(value, job):
            await asyncio.gather(stubborn(), throw_async(ValueError()))

        self.assertEqual(self.drain(handle, 1), [nack(error="ValueError")])
        self.assertIn("ignore their cancellation", self.log())
