"""Jobs that keep the global lock, kill_after, and the timers that a program uses itself."""

import concurrent.futures
import os
import shutil
import signal
import subprocess
import sys
import textwrap
from datetime import timedelta

from scripted import WAIT_SECONDS, TestCase, ack, nack

PRELUDE = r"""
import asyncio, ctypes, faulthandler, io, os, re, signal, sys, time, drystone
from datetime import timedelta

def work(handler, **seconds):
    options = {name: timedelta(seconds=value) for name, value in seconds.items()}
    drystone.Queue(drystone.Client(), "mails").work(handler, until_empty=True, **options)

def backtrack():
    re.fullmatch(r"(\w+\s?)*", "word " * 40 + "!")

def hang_in_c(*_):
    while True:
        ctypes.PyDLL(None).sleep(1000)  # PyDLL keeps the global lock.
"""


def works(*command):
    return shutil.which(command[0]) and subprocess.run(command, capture_output=True).returncode == 0


class ProgramTestCase(TestCase):
    def run_program(self, source, *values, first_line="", python=(sys.executable,)):
        self.node.add_jobs(*values)
        program = first_line + PRELUDE + textwrap.dedent(source)
        return subprocess.run(
            [*python, "-B", "-c", program],
            env=os.environ | {"DRYSTONE_ENDPOINTS": self.node.address},
            capture_output=True, text=True, timeout=WAIT_SECONDS,
        )

    def assert_outcome(self, worker, status, results):
        self.assertEqual((worker.returncode, self.node.results()), (status, results), worker.stderr)


class GlobalLockTest(ProgramTestCase):
    def assert_times_out(self, source, **options):
        worker = self.run_program(source + "\nwork(handle, timeout=0.3)", 1, 2, **options)
        reason = "the job exceeded its timeout of 0.3 s"
        self.assert_outcome(worker, 0, [nack(101, error=reason), nack(102, error=reason)])

    def test_regular_expression_times_out(self):
        self.assert_times_out("def handle(value, job): backtrack()")

    def test_regular_expression_in_a_coroutine_times_out(self):
        self.assert_times_out("async def handle(value, job): backtrack()")

    def test_job_under_gevent_times_out(self):
        candidates = (sys.executable, "/usr/bin/python3")
        pythons = [python for python in candidates if works(python, "-c", "import gevent")]
        if not pythons:
            self.skipTest("needs gevent")
        self.assert_times_out(
            "def handle(value, job): time.sleep(1000) if value == 1 else backtrack()",
            first_line="import gevent.monkey; gevent.monkey.patch_all()",
            python=pythons[:1],
        )
        # A program may leave the module queue unpatched, if it passes its own event.
        worker = self.run_program(
            "import threading\n"
            "drystone.Queue(drystone.Client(), 'mails').work(lambda *_: time.sleep(0.01), "
            "until_empty=True, timeout=timedelta(seconds=100), stop=threading.Event())",
            1,
            first_line="import gevent.monkey; gevent.monkey.patch_all(queue=False)",
            python=pythons[:1],
        )
        self.assertEqual((worker.returncode, self.node.results()[-1]), (0, ack(103)))

    def test_program_keeps_its_timers(self):
        worker = self.run_program("""
            def handle(value, job):
                assert signal.getsignal(signal.SIGALRM) == signal.SIG_DFL
                assert signal.getsignal(signal.SIGVTALRM) is print

            signal.signal(signal.SIGVTALRM, print)
            for timer in (signal.ITIMER_REAL, signal.ITIMER_VIRTUAL):
                signal.setitimer(timer, 1000)
            work(handle, timeout=100, kill_after=200)
            for timer in (signal.ITIMER_REAL, signal.ITIMER_VIRTUAL):
                assert signal.getitimer(timer)[0] > 900
        """, 1)
        self.assert_outcome(worker, 0, [ack()])

    def test_no_timer_outlives_its_job(self):
        self.drain(lambda value, job: None, 1, timeout=timedelta.max)
        self.assertEqual(signal.getitimer(signal.ITIMER_VIRTUAL), (0, 0))
        self.assertEqual(signal.getsignal(signal.SIGVTALRM), signal.SIG_DFL)


class KillAfterTest(ProgramTestCase):
    def assert_killed(self, source):
        worker = self.run_program(source, 1)
        self.assert_outcome(worker, 1, [])
        self.assertIn("in hang_in_c", worker.stderr)

    def test_call_into_c_ends_the_process(self):
        self.assert_killed("work(hang_in_c, kill_after=1)")

    def test_replaced_standard_error(self):
        for stream in ("io.StringIO()", "None", "object()"):
            self.assert_killed(f"sys.stderr = {stream}; work(hang_in_c, kill_after=1)")

    def test_timer_survives_a_fork_and_spares_the_child(self):
        self.assert_killed("""
            def handle(value, job):
                child = os.fork()
                if child == 0:
                    sys.exit(7)  # This would hang if the child had inherited the timer.
                assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7
                hang_in_c()

            work(handle, kill_after=3)
        """)

    def test_timer_ends_with_its_job(self):
        worker = self.run_program("work(lambda *_: None, kill_after=2); time.sleep(2.5)", 1)
        self.assert_outcome(worker, 0, [ack()])

    def test_without_it_the_program_keeps_faulthandler(self):
        worker = self.run_program("""
            def handle(value, job):
                if value == 1:
                    faulthandler.dump_traceback_later(3, exit=True)
                else:
                    hang_in_c()

            work(handle, timeout=100)
        """, 1, 2)
        self.assert_outcome(worker, 1, [ack()])

    def test_longest_time(self):
        self.assertEqual(self.drain(lambda *_: None, 1, kill_after=timedelta.max), [ack()])

    def test_invalid_arguments(self):
        minute = timedelta(minutes=1)
        with self.assertRaisesRegex(TypeError, "kill_after must be a datetime.timedelta"):
            self.drain(print, kill_after=60)
        with self.assertRaisesRegex(ValueError, "kill_after must be at least"):
            self.drain(print, kill_after=timedelta())
        with self.assertRaisesRegex(ValueError, "longer than timeout"):
            self.drain(print, kill_after=minute, timeout=minute)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            with self.assertRaisesRegex(ValueError, "main thread"):
                threads.submit(self.drain, print, kill_after=minute).result()
        self.assertEqual(self.node.requests, [])


class SecondSignalTest(ProgramTestCase):
    def test_duplicate_lets_the_job_finish(self):
        worker = self.run_program("""
            wait = drystone._signals.wait_for_duplicates

            def wait_with_a_duplicate():
                signal.raise_signal(signal.SIGTERM)
                wait()

            drystone._signals.wait_for_duplicates = wait_with_a_duplicate
            work(lambda *_: signal.raise_signal(signal.SIGTERM))
        """, 1)
        self.assert_outcome(worker, 0, [ack()])

    def test_process_1_exits(self):
        container = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]
        if not works(*container, "true"):
            self.skipTest("needs a PID namespace")
        worker = self.run_program("""
            def handle(value, job):
                signal.raise_signal(signal.SIGINT)
                signal.raise_signal(signal.SIGINT)

            work(handle)
        """, 1, python=[*container, sys.executable])
        self.assert_outcome(worker, 128 + signal.SIGINT, [])
