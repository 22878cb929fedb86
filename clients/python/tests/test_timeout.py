"""Jobs that exceed their timeout."""

import asyncio
import concurrent.futures
import contextlib
import signal
import threading
import time
from datetime import timedelta

import drystone
from drystone import _timeout
from scripted import WAIT_SECONDS, LoopTestCase, ack, nack

TIMEOUT = timedelta(milliseconds=300)
TIMED_OUT = nack(error="the job exceeded its timeout of 0.3 s")


class TimeoutTest(LoopTestCase):
    def setUp(self):
        super().setUp()
        self.tune(_timeout, GRACE_SECONDS=WAIT_SECONDS, BLOCKED_LOOP_SECONDS=WAIT_SECONDS)
        self.interruptions = []

    @contextlib.contextmanager
    def recording(self):
        """Record an interruption, and the results that the node has at that time."""
        try:
            yield
        except BaseException as error:
            self.interruptions.append((type(error), self.node.results()))
            raise

    def assert_interrupted(self, handler, kind):
        self.assertEqual(self.drain(handler, 1, timeout=TIMEOUT), [TIMED_OUT])
        self.assertEqual(self.interruptions, [(kind, [])])

    def in_thread(self, function, *arguments, **options):
        with concurrent.futures.ThreadPoolExecutor() as threads:
            return threads.submit(function, *arguments, **options).result()

    def test_job_in_time_is_acknowledged(self):
        def handle(value, job):
            signal.raise_signal(signal.SIGURG)  # A stray signal is no timeout.

        self.assertEqual(self.drain(handle, 1, timeout=timedelta(hours=1)), [ack()])
        self.assertEqual(signal.getsignal(signal.SIGURG), signal.SIG_DFL)
        self.assertNotIn("drystone-timeout", str(threading.enumerate()))

    def test_jobs_share_one_watchdog_thread(self):
        threads = []

        def handle(value, job):
            threads.extend(t for t in threading.enumerate() if t.name == "drystone-timeout")

        self.drain(handle, 1, 2, 3, timeout=timedelta(hours=1))
        self.assertEqual(threads, 3 * threads[:1])
        self.assertEqual(len(threads), 3)

    def test_function_is_interrupted_despite_its_except_clause(self):
        def handle(value, job):
            with self.recording(), contextlib.suppress(Exception):
                time.sleep(WAIT_SECONDS)

        self.assert_interrupted(handle, _timeout.JobTimeout)

    def test_next_job_has_its_own_time(self):
        results = self.drain(lambda value, job: time.sleep(value), 1000, 0, timeout=5 * TIMEOUT)
        self.assertEqual([operation for operation, _ in results], ["nack", "ack"])

    async def hang(self, value, job):
        with self.recording():
            await asyncio.sleep(WAIT_SECONDS)

    def test_coroutine_is_cancelled(self):
        self.assert_interrupted(self.hang, asyncio.CancelledError)

    def test_coroutine_in_a_thread_is_cancelled(self):
        def work():
            asyncio.set_event_loop(self.loop)
            self.assert_interrupted(self.hang, asyncio.CancelledError)

        self.in_thread(work)

    def test_coroutine_that_blocks_its_loop_is_interrupted(self):
        self.tune(_timeout, BLOCKED_LOOP_SECONDS=0.01)

        async def handle(value, job):
            with self.recording():
                time.sleep(WAIT_SECONDS)

        self.assert_interrupted(handle, _timeout.JobTimeout)

    def test_function_in_a_thread_sees_the_timeout_in_check_lease(self):
        def handle(value, job):
            with self.recording():
                self.await_condition(job.check_lease)

        self.in_thread(self.assert_interrupted, handle, drystone.LeaseLostError)

    def test_job_that_swallows_its_interruption_has_failed(self):
        async def handle(value, job):
            asyncio.create_task(self.hang(value, job))
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(WAIT_SECONDS)

        self.assert_interrupted(handle, asyncio.CancelledError)

    def test_job_that_goes_on_gives_up_its_lease(self):
        self.tune(_timeout, GRACE_SECONDS=0.01)
        observed = []

        def handle(value, job):
            self.await_condition(self.node.results)
            renewals = len(self.node.received("extend"))
            time.sleep(0.5)  # five periods of renewal; one renewal may have been on its way
            self.assertLessEqual(len(self.node.received("extend")), renewals + 1)
            observed.append("the nack has arrived, and the renewals have ended")

        options = {"timeout": TIMEOUT, "lease": timedelta(seconds=0.3)}
        self.assertEqual(self.in_thread(self.drain, handle, 1, **options), [TIMED_OUT])
        self.assertEqual(len(observed), 1)
        self.assertIn("goes on without its lease", self.log())
