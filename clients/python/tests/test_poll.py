"""The long poll of an idle worker, and the stop that ends it."""

import os
import signal
import subprocess
import threading
import time
from datetime import timedelta

from drystone import _cluster, _worker
from scripted import HANG, LOSE, WAIT_SECONDS, TestCase, ack, nack, problem
from test_endpoints import find_python_with_gevent

EMPTY = 200, {"items": []}
GEVENT_WORKER = """
import gevent.monkey; gevent.monkey.patch_all()
import datetime, signal, sys, threading, time, drystone
stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())
queue = drystone.Queue(drystone.Client(sys.argv[1]), "mails")
options = {"stop": stop, "lease": datetime.timedelta(seconds=3)}
gevent.spawn(queue.work, lambda value, job: time.sleep(1.5), **options).get()
"""


class PollTest(TestCase):
    def setUp(self):
        super().setUp()
        self.tune(_worker, STOP_SECONDS=WAIT_SECONDS, STOP_TIMEOUT_SECONDS=WAIT_SECONDS)
        self.stop = threading.Event()
        self.ran = []

    def work(self, **options):
        """Work until the stop, which must not wait for the timeout of a request."""
        started = time.monotonic()
        options.setdefault("stop", self.stop)
        self.queue.work(lambda value, job: self.ran.append(value), **options)
        self.assertLess(time.monotonic() - started, WAIT_SECONDS / 2)

    def stopping(self, response):
        return lambda: self.stop.set() or response

    def polls(self):
        """Return the number in the key, and the wait, of each reserve."""
        reserves = self.node.received("reserve")
        return [(r.key and int(r.key.split(":")[2]), r.fields["wait_ms"]) for r in reserves]

    def test_stop_ends_the_wait_with_a_retry(self):
        self.node.script("reserve", EMPTY, self.stopping(HANG))
        self.work()
        self.assertEqual(self.polls(), [(1, 10000), (2, 10000), (2, 0)])
        self.assertEqual(self.log(), "")

    def test_signal_ends_the_wait(self):
        self.node.script("reserve", lambda: os.kill(os.getpid(), signal.SIGTERM) or HANG)
        self.work(stop=None)
        self.assertEqual(self.polls(), [(1, 10000), (1, 0)])

    def test_gevent_renews_and_ends_the_wait(self):
        python = find_python_with_gevent()
        if python is None:
            self.skipTest("gevent is not installed")
        self.node.script("reserve", self.node.job(1), lambda: worker.terminate() or HANG)
        worker = subprocess.Popen([python, "-B", "-c", GEVENT_WORKER, self.node.address])
        self.addCleanup(worker.kill)
        self.assertEqual(worker.wait(WAIT_SECONDS), 0)
        self.assertTrue(self.node.received("extend"))
        self.assertEqual(self.polls(), [(1, 1000), (4, 1000), (4, 0)])

    def test_job_that_arrives_at_the_stop_returns_uncounted(self):
        self.node.script("reserve", self.stopping(HANG), self.node.job(1))
        self.work()
        self.assertEqual((self.ran, self.node.results()), ([], [nack(count=False)]))

    def test_stop_leaves_a_node_that_hangs(self):
        self.tune(_worker, STOP_TIMEOUT_SECONDS=0.6)
        hung = self.start_node()
        hung.defaults["reserve"] = self.stopping(HANG)
        self.queue = self.queue_at(hung.address, self.node.address)
        self.node.defaults["reserve"] = self.node.job(1)
        self.work()
        self.assertEqual(self.node.results(), [nack(count=False)])

    def test_stop_gives_up_if_all_nodes_hang(self):
        self.tune(_worker, STOP_SECONDS=0.2)
        self.tune(_cluster, TIMEOUT_SECONDS=0.5)  # A silent node gets this time too.
        self.node.defaults["reserve"] = self.stopping(HANG)
        self.work()
        self.assertIn("unconfirmed", self.log())

    def test_stop_ends_a_backoff(self):
        self.tune(_cluster, MIN_RETRY_SECONDS=2 * WAIT_SECONDS)
        timer = threading.Timer(0.2, self.stop.set)
        self.node.script("reserve", lambda: timer.start() or problem(503, "no_leader"))
        self.work()

    def test_worker_leaves_a_node_that_hangs(self):
        self.tune(_cluster, TIMEOUT_SECONDS=0.3)
        hung = self.start_node()
        hung.defaults["reserve"] = HANG
        self.queue = self.queue_at(hung.address, self.node.address)
        self.node.defaults["reserve"] = self.stopping(EMPTY)
        self.work(lease=timedelta(seconds=0.3))
        self.assertEqual(self.polls()[0], (1, 75))

    def test_retry_is_short_enough_for_a_proxy(self):
        self.node.script("reserve", (504, b"timeout"), EMPTY, self.stopping(EMPTY))
        self.work()
        self.assertEqual(self.polls()[:3], [(1, 10000), (1, 1000), (2, 10000)])

    def test_poll_without_a_key_is_short_and_outlasts_the_stop(self):
        job = self.node.job(1)
        full = problem(429, "table_full")
        self.node.script("reserve", full, lambda: self.stop.set() or time.sleep(0.4) or job)
        self.work()
        self.assertEqual(self.polls(), [(1, 10000), (None, 1000)])
        self.assertEqual(self.node.results(), [nack(count=False)])

    def test_stop_sends_no_reserve_without_a_key(self):
        self.node.script("reserve", self.stopping(HANG), problem(429, "table_full"))
        self.work()
        self.assertEqual(self.polls(), [(1, 10000), (1, 0)])

    def test_job_does_not_begin_after_a_slow_renewal(self):
        self.node.script("reserve", lambda: time.sleep(0.4) or LOSE)
        slow = lambda: time.sleep(0.4) or (200, {"size": 0})  # noqa: E731
        self.node.script("extend", slow, problem(410, "lease_lost"))
        results = self.drain(lambda *_: None, 1, lease=timedelta(seconds=0.3))
        self.assertEqual(results, [])


class RenewerTest(TestCase):
    def renewers(self):
        return {thread for thread in threading.enumerate() if thread.name == "drystone-renewal"}

    def test_one_thread_serves_all_jobs_and_ends_with_work(self):
        earlier = self.renewers()
        threads = set()
        self.drain(lambda *_: threads.update(self.renewers() - earlier), 1, 2, 3)
        self.assertEqual([thread.is_alive() for thread in threads], [False])

    def renewed_leases(self):
        return {request.fields["lease"] for request in self.node.received("extend")}

    def await_renewal(self, value, job):
        self.await_condition(lambda: job.lease in self.renewed_leases())

    def test_idle_thread_wakes_for_the_next_job(self):
        self.node.script("ack", lambda: time.sleep(0.4) or (200, {"size": 0}))
        results = self.drain(self.await_renewal, 1, 2, lease=timedelta(seconds=0.6))
        self.assertEqual(results, [ack(101), ack(102)])

    def test_renewal_that_hangs_delays_neither_the_next_job_nor_the_return(self):
        self.node.defaults["extend"] = HANG
        earlier = self.renewers()
        results = self.drain(self.await_renewal, 1, 2, lease=timedelta(seconds=3))
        self.assertEqual(results, [ack(101), ack(102)])
        self.await_condition(lambda: self.renewers() <= earlier)
