"""Ends a job that exceeds its timeout."""

import contextlib
import os
import threading
from collections.abc import Callable, Iterator
from types import FrameType

from ._cluster import log
from ._errors import RefusedError
from ._handlers import Runner
from ._lease import Lease
from ._signals import interruptible

BLOCKED_LOOP_SECONDS = 1.0  # A loop that is blocked this long gets an exception, like a function.
GRACE_SECONDS = 3.0  # An interrupted job has this long to clean up under its lease.


class JobTimeout(BaseException):
    """Interrupts a function. It is no Exception, so that a retry loop does not swallow it."""


class Watchdog:
    """Interrupts a job after its timeout, and fails it from another thread if it goes on."""

    def __init__(self, seconds: float | None, lease: Lease, runner: Runner) -> None:
        self.seconds = seconds
        self.lease = lease
        self.runner = runner
        self.finished = threading.Event()
        self.may_raise = False  # The job's thread is within the handler.
        self.reason = ""  # why the job has failed, once its time is over
        self.has_failed_job = False  # The watchdog has sent the nack.

    @contextlib.contextmanager
    def watching(self) -> Iterator[None]:
        if self.seconds is None:
            yield
            return
        pid = os.getpid()
        with interruptible(self.raise_timeout) as interrupt:
            thread = threading.Thread(
                target=self.watch, args=(interrupt,), name="drystone-timeout", daemon=True
            )
            thread.start()
            try:
                yield
            finally:
                if os.getpid() == pid:  # A child that the job has forked has no such thread.
                    self.finished.set()
                    thread.join()

    def watch(self, interrupt: Callable[[], None]) -> None:
        assert self.seconds is not None
        if self.finished.wait(min(self.seconds, threading.TIMEOUT_MAX)):
            return
        self.reason = f"the job exceeded its timeout of {self.seconds:g} s"
        self.lease.revoke(self.reason)
        if not self.runner.cancel(BLOCKED_LOOP_SECONDS):
            interrupt()
        if self.finished.wait(GRACE_SECONDS):
            return

        log.error("%s goes on without its lease, although %s", self.lease, self.reason)
        self.has_failed_job = True
        try:
            self.lease.end("nack", {"error": self.reason}, may_give_up=lambda: True)
        except RefusedError as error:
            log.error("%s", error)

    def raise_timeout(self, number: int, frame: FrameType | None) -> None:
        if self.reason and self.may_raise:
            self.may_raise = False
            raise JobTimeout(self.reason)
