"""Handles signals in the main thread: the graceful stop, and the interruption of a job."""

import contextlib
import functools
import os
import queue
import signal
import threading
from collections.abc import Callable, Iterator
from types import FrameType

from ._cluster import log

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)

Handler = Callable[[int, FrameType | None], None]


def is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


@contextlib.contextmanager
def handling(number: int, handler: Handler) -> Iterator[None]:
    """Install a handler, and put the earlier one back afterwards."""
    earlier = signal.signal(number, handler)
    try:
        yield
    finally:
        signal.signal(number, signal.SIG_DFL if earlier is None else earlier)


class StopHandler:
    """Lets the first SIGTERM or SIGINT stop the worker gracefully, and the second kill it."""

    def __init__(self) -> None:
        self.is_stopping = False
        # A signal handler must neither log nor take a lock, but may use a SimpleQueue.
        self.notices: queue.SimpleQueue[bool] = queue.SimpleQueue()

    def __call__(self, number: int, frame: FrameType | None) -> None:
        self.is_stopping = True
        for stop_signal in STOP_SIGNALS:
            signal.signal(stop_signal, signal.SIG_DFL)
        self.notices.put(True)

    def log_stop(self) -> None:
        if self.notices.get():
            log.warning("stopping after the running job; a second signal kills the worker")


@contextlib.contextmanager
def stop_on_signal() -> Iterator[Callable[[], bool]]:
    """Yield a function that reports whether a signal has asked the worker to stop."""
    reset_sigterm_in_children()
    handler = StopHandler()
    logger = threading.Thread(target=handler.log_stop, name="drystone-stop", daemon=True)
    logger.start()
    try:
        with handling(signal.SIGTERM, handler), handling(signal.SIGINT, handler):
            yield lambda: handler.is_stopping
    finally:
        handler.notices.put(False)
        logger.join()


@functools.cache  # Python cannot remove these hooks again.
def reset_sigterm_in_children() -> None:
    """Let SIGTERM kill the processes that a job forks, or multiprocessing would wait for ever.

    The signal is blocked during a fork, because it would be lost if it arrived before the reset.
    SIGINT keeps its handler: Ctrl-C reaches the children too, and their job should finish.
    """
    saved = threading.local()

    def block() -> None:
        saved.mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, saved.mask)

    def reset() -> None:
        if isinstance(signal.getsignal(signal.SIGTERM), StopHandler):
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
        unblock()

    if hasattr(os, "register_at_fork"):  # Windows cannot fork.
        os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=reset)


@contextlib.contextmanager
def interruptible(handler: Handler) -> Iterator[Callable[[], None]]:
    """Yield a function with which another thread runs handler in this one, even in a system call.

    The function does nothing if this is not the main thread, and on Windows. It sends SIGURG,
    because jobs use SIGALRM themselves, and because a stray SIGURG kills no process.
    """
    if not is_main_thread() or not hasattr(signal, "SIGURG"):
        yield lambda: None
        return
    thread = threading.get_ident()
    with handling(signal.SIGURG, handler):
        yield lambda: signal.pthread_kill(thread, signal.SIGURG)
