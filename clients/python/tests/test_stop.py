"""Stops, signals, and the children that a job forks."""

import os
import signal
import subprocess
import sys
import textwrap
import threading
from datetime import timedelta

from scripted import LOSE, WAIT_SECONDS, TestCase, ack, nack, throw


class StopTest(TestCase):
    def setUp(self):
        super().setUp()
        self.stop = threading.Event()

    def test_running_job_finishes(self):
        self.assertEqual(self.drain(lambda *_: self.stop.set(), 1, 2, stop=self.stop), [ack()])

    def test_job_of_the_last_poll_returns_uncounted(self):
        job = self.node.job(1)
        self.node.script("reserve", lambda: self.stop.set() or job)
        self.assertEqual(self.drain(lambda *_: None, stop=self.stop), [nack(count=False)])

    def test_outage_does_not_prevent_the_stop(self):
        self.node.defaults["reserve"] = lambda: self.stop.set() or LOSE
        self.assertEqual(self.drain(lambda *_: None, stop=self.stop), [])

    def test_last_ack_is_retried_while_its_lease_lasts(self):
        self.node.script("ack", LOSE, LOSE)
        self.assertEqual(self.drain(lambda *_: self.stop.set(), 1, stop=self.stop), 3 * [ack()])
        self.stop.clear()
        self.node.defaults["ack"] = LOSE
        self.drain(lambda *_: self.stop.set(), 1, stop=self.stop, lease=timedelta(seconds=0.3))
        self.assertIn("the job may run again", self.log())

    def test_signals_let_the_job_finish_and_their_handlers_return(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            self.addCleanup(signal.signal, number, signal.signal(number, self.fail))
        for number in (signal.SIGTERM, signal.SIGINT):
            self.node.add_jobs(1)
            self.queue.work(lambda *_: signal.raise_signal(number))
            self.assertEqual(signal.getsignal(signal.SIGTERM), self.fail)
            self.assertEqual(signal.getsignal(signal.SIGINT), self.fail)
        self.assertEqual(self.node.results(), [ack(101), ack(102)])
        self.drain(lambda *_: None)
        self.assertEqual(self.log().count("stopping"), 2)

    def test_with_an_event_the_program_keeps_its_signals(self):
        handlers = []
        self.drain(lambda *_: handlers.append(signal.getsignal(signal.SIGTERM)), 1, stop=self.stop)
        self.assertEqual(handlers, [signal.getsignal(signal.SIGTERM)])

    def test_with_an_event_ctrl_c_returns_the_job_and_ends_the_worker(self):
        with self.assertRaises(KeyboardInterrupt):
            self.drain(lambda *_: throw(KeyboardInterrupt()), 1, stop=self.stop)
        self.assertEqual(self.node.results(), [nack(count=False)])


class ProcessTest(TestCase):
    def run_worker(self, handler, *values):
        """Run the source of handle(value, job) in a process, and return its exit status."""
        self.node.add_jobs(*values)
        program = "\n".join([
            "import datetime, multiprocessing, os, signal, time, drystone",
            textwrap.dedent(handler),
            "queue = drystone.Queue(drystone.Client(), 'mails')",
            "queue.work(handle, until_empty=True, timeout=datetime.timedelta(hours=1))",
        ])
        environment = os.environ | {"DRYSTONE_ENDPOINTS": self.node.address}
        command = [sys.executable, "-B", "-c", program]
        worker = subprocess.run(command, env=environment, capture_output=True, timeout=WAIT_SECONDS)
        return worker.returncode

    def test_second_signal_kills_the_worker(self):
        status = self.run_worker("""
            def handle(value, job):
                signal.raise_signal(signal.SIGINT)
                signal.raise_signal(signal.SIGTERM)
        """, 1)
        self.assertEqual((status, self.node.results()), (-signal.SIGTERM, []))

    def test_children_can_be_terminated(self):
        status = self.run_worker("""
            def handle(value, job):
                for _ in range(10):
                    fork = multiprocessing.get_context("fork")
                    child = fork.Process(target=time.sleep, args=(30,))
                    child.start()
                    child.terminate()
                    child.join()
                    assert child.exitcode == -signal.SIGTERM, child.exitcode
                assert signal.SIGTERM not in signal.pthread_sigmask(signal.SIG_BLOCK, [])
        """, 1)
        self.assertEqual((status, self.node.results()), (0, [ack()]))

    def test_child_that_leaves_the_handler_does_not_become_a_worker(self):
        status = self.run_worker("""
            def handle(status, job):
                child = os.fork()
                if child != 0:
                    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == status
                elif status != 0:
                    raise ValueError if status == 1 else SystemExit(status)
        """, 0, 1, 7)
        self.assertEqual((status, self.node.results()), (0, [ack(101), ack(102), ack(103)]))
