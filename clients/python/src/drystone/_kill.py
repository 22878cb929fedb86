"""Implements kill_after, which ends the process if a job runs for too long.

The timer of faulthandler is a thread in C, so it needs neither the global lock nor a signal
handler. A process has only one such timer.
"""

import contextlib
import faulthandler
import functools
import os
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

MIN_SECONDS = 0.001  # faulthandler refuses a time that has passed.
MAX_SECONDS = 1e8  # It also refuses a time that overflows, and this is three years.


class KillTimer:
    """Runs the timer of faulthandler, and suspends it during a fork.

    A child would inherit the timer's locks without its thread, and so would hang at its exit.
    """

    def __init__(self) -> None:
        self.reset()
        if hasattr(os, "register_at_fork"):  # Windows cannot fork.
            os.register_at_fork(
                before=self.suspend, after_in_parent=self.resume, after_in_child=self.reset
            )

    def reset(self) -> None:
        self.lock = threading.RLock()  # Any thread may fork.
        self.deadline: float | None = None  # None while no job runs

    @contextlib.contextmanager
    def running(self, seconds: float) -> Iterator[None]:
        with self.lock:
            self.deadline = time.monotonic() + min(seconds, MAX_SECONDS)
            self.arm(seconds)
        try:
            yield
        finally:
            with self.lock:
                self.disarm()
                self.deadline = None

    def arm(self, seconds: float) -> None:
        seconds = min(max(seconds, MIN_SECONDS), MAX_SECONDS)
        faulthandler.dump_traceback_later(seconds, exit=True, file=error_descriptor())

    def disarm(self) -> None:
        if self.deadline is not None:  # Otherwise a timer belongs to the program.
            faulthandler.cancel_dump_traceback_later()

    def suspend(self) -> None:
        self.lock.acquire()
        self.disarm()

    def resume(self) -> None:
        try:
            if self.deadline is not None:
                self.arm(self.deadline - time.monotonic())
        finally:
            self.lock.release()


@functools.cache  # Python cannot remove the timer's fork hooks again.
def get_kill_timer() -> KillTimer:
    return KillTimer()


def killing_after(seconds: float | None) -> contextlib.AbstractContextManager[None]:
    """Print the stacks of all threads, and exit with status 1, if the block lasts for seconds."""
    return contextlib.nullcontext() if seconds is None else get_kill_timer().running(seconds)


def error_descriptor() -> int:
    """Return the file descriptor for the stacks. A replaced sys.stderr may have none."""
    streams: list[Any] = [sys.stderr, sys.__stderr__]
    for stream in streams:
        with contextlib.suppress(Exception):  # The stream is None, closed, or not a file.
            descriptor: int = stream.fileno()
            if descriptor >= 0:
                return descriptor
    return null_descriptor()


@functools.cache
def null_descriptor() -> int:
    return os.open(os.devnull, os.O_WRONLY)
