"""Ends a job that exceeds its timeout."""

import contextlib
import functools
import os
import queue
import threading
import time
from collections.abc import Callable, Iterator
from types import FrameType

from ._commit import Commit
from ._errors import RefusedError
from ._handlers import Runner
from ._log import log
from ._signals import interruptible, is_under_gevent, ticking

BLOCKED_LOOP_SECONDS = 1.0  # A loop that is blocked this long gets an exception, like a function.
GRACE_SECONDS = 3.0  # An interrupted job has this long to clean up under its lease.
RESYNC_SECONDS = 1.0  # The CPU timer is set to the remaining time of a job this often.


class JobTimeout(BaseException):
    """Interrupts a function. It is no Exception, so that a retry loop does not swallow it."""


class WatchdogThread:
    """Runs the watchdogs of one call of work in turn, so that a job starts no thread for it."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        # A SimpleQueue waits in C, which would block all greenlets unless it is patched too.
        self.watches: queue.Queue[Callable[[], None] | None] = queue.Queue()
        self.thread: threading.Thread | None = None  # None until a job has a timeout

    def submit(self, watch: Callable[[], None]) -> None:
        if self.thread is None:
            thread = threading.Thread(target=self.run, name="drystone-timeout", daemon=True)
            thread.start()
            self.thread = thread
        self.watches.put(watch)

    def run(self) -> None:
        while watch := self.watches.get():
            try:
                watch()
            except Exception:  # Later jobs still need their timeout.
                log.exception("cannot end a job after its timeout")

    def close(self) -> None:
        if self.thread is not None and os.getpid() == self.pid:
            self.watches.put(None)
            self.thread.join()


class Watchdog:
    """Interrupts a job after its timeout, and fails it from another thread if it goes on.

    A job of an ordered group keeps its lease instead, or it would overlap with the next job.
    """

    def __init__(self, seconds: float | None, commit: Commit, runner: Runner) -> None:
        self.seconds = seconds
        self.commit = commit
        self.lease = commit.lease
        self.runner = runner
        self.deadline = 0.0
        self.job_thread = threading.get_ident()
        self.finished = threading.Event()
        self.acting = threading.Lock()  # The watchdog holds it while it acts on the job.
        self.may_raise = False  # The job's thread is within the handler.
        self.reason = ""  # why the job has failed, once its time is over
        self.has_failed_job = False  # The watchdog has sent the nack.
        self.has_raised = False  # JobTimeout has reached the handler.

    @contextlib.contextmanager
    def watching(self, thread: WatchdogThread) -> Iterator[None]:
        if self.seconds is None:
            yield
            return
        pid = os.getpid()
        self.deadline = time.monotonic() + self.seconds
        with (
            interruptible(self.raise_timeout) as interrupt,
            ticking(self.tick, self.seconds) as set_ticks,
        ):
            try:
                thread.submit(functools.partial(self.watch, interrupt, set_ticks))
                yield
            finally:
                if os.getpid() == pid:  # A child that the job has forked has no such thread.
                    self.finished.set()
                    with self.acting:
                        pass

    def has_interrupted(self) -> bool:
        """Report whether the timeout has reached the handler, which may have swallowed it."""
        return self.has_raised or self.runner.is_cancelled or self.lease.job._has_failed_check

    def remaining(self) -> float:
        return max(0.0, self.deadline - time.monotonic())

    def watch(self, interrupt: Callable[[], None], set_ticks: Callable[[float], None]) -> None:
        while not self.finished.wait(min(self.remaining(), RESYNC_SECONDS)):
            with self.acting:
                if self.finished.is_set():
                    return
                remaining = self.remaining()
                set_ticks(remaining)  # A job that has waited has used less CPU time than real time.
                if not remaining:
                    self.end_job(interrupt)
                    return

    def tick(self, number: int, frame: FrameType | None) -> None:
        """Let the watchdog's thread run while the job computes.

        A regular expression keeps the global lock, but runs signal handlers, and running any Python
        code passes the lock on. Under gevent that thread is a greenlet, which cannot run until the
        job waits, so the tick itself interrupts the job.
        """
        is_in_job = self.may_raise and threading.get_ident() == self.job_thread
        if is_under_gevent() and is_in_job and not self.remaining():
            self.expire()
            self.raise_timeout(number, frame)

    def expire(self) -> None:
        self.reason = f"the job exceeded its timeout of {self.seconds:g} s"
        self.lease.revoke(self.reason)

    def end_job(self, interrupt: Callable[[], None]) -> None:
        self.expire()
        if not self.runner.cancel(BLOCKED_LOOP_SECONDS):
            interrupt()
        if self.finished.wait(GRACE_SECONDS):
            return

        if self.lease.job.ordered:
            message = "%s goes on, although %s; its ordered group waits until it has ended"
            log.error(message, self.lease, self.reason)
            return

        log.error("%s goes on without its lease, although %s", self.lease, self.reason)
        self.has_failed_job = True
        try:
            self.commit.fail({"error": self.reason})
            self.commit.send(is_stopping=lambda: True)
        except RefusedError as error:
            log.error("%s", error)

    def raise_timeout(self, number: int, frame: FrameType | None) -> None:
        if self.reason and self.may_raise:
            self.may_raise = False
            self.has_raised = True
            raise JobTimeout(self.reason)
