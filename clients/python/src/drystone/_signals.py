"""Handles signals in the main thread: the graceful stop, and the interruption of a job."""

import contextlib
import functools
import math
import os
import queue
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from types import FrameType

from ._log import log

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)
DUPLICATE_SECONDS = 0.03  # A signal within this time of the first one belongs to the same stop.
TICK_SECONDS = 0.021  # The odd value distinguishes our CPU timer from a profiler's.
MAX_TIMER_SECONDS = 1e8  # Some systems refuse a longer timer.

Handler = Callable[[int, FrameType | None], None]


def is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


def is_under_gevent() -> bool:
    """Report whether gevent has replaced threads with greenlets."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


@contextlib.contextmanager
def handling(number: int, handler: Handler) -> Iterator[None]:
    """Install a handler, and put the earlier one back afterwards."""
    earlier = signal.signal(number, handler)
    try:
        yield
    finally:
        signal.signal(number, signal.SIG_DFL if earlier is None else earlier)


def exit_at_once(number: int, frame: FrameType | None) -> None:
    os._exit(128 + number)


def wait_for_duplicates() -> None:
    """Wait for the copy of a signal that a parent passes on, after a platform has signalled both.

    The signal handler itself waits, because only the main thread can restore the default action,
    and only that action kills a job within a call into C.
    """
    deadline = time.monotonic() + DUPLICATE_SECONDS
    while (seconds := deadline - time.monotonic()) > 0:
        if not is_under_gevent():  # There the handler may run in the hub, which must not sleep.
            time.sleep(seconds)


class StopHandler:
    """Lets the first SIGTERM or SIGINT stop the worker gracefully, and the second kill it."""

    def __init__(self) -> None:
        self.is_stopping = False
        # A signal handler must neither log nor take a lock, but may use a SimpleQueue.
        self.notices: queue.SimpleQueue[bool] = queue.SimpleQueue()

    def __call__(self, number: int, frame: FrameType | None) -> None:
        if self.is_stopping:
            return
        self.is_stopping = True
        try:
            wait_for_duplicates()
        finally:  # The job's timeout may interrupt the wait.
            # Linux applies no default action to process 1, which a container's worker often is.
            action: Handler | signal.Handlers = signal.SIG_DFL
            if os.getpid() == 1:
                action = exit_at_once
            for stop_signal in STOP_SIGNALS:
                signal.signal(stop_signal, action)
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
    because jobs use SIGALRM themselves, and because a stray SIGURG kills no process. Under
    gevent, it interrupts any greenlet, and needs no signal.
    """
    if is_under_gevent():  # A signal cannot be sent to a greenlet.
        yield greenlet_interrupter(handler)
        return
    if not is_main_thread() or not hasattr(signal, "SIGURG"):
        yield lambda: None
        return
    thread = threading.get_ident()
    with handling(signal.SIGURG, handler):
        yield lambda: signal.pthread_kill(thread, signal.SIGURG)


def greenlet_interrupter(handler: Handler) -> Callable[[], None]:
    """Return a function that runs handler in the hub, and raises its error in this greenlet."""
    gevent = sys.modules["gevent"]
    greenlet = gevent.getcurrent()
    loop = gevent.get_hub().loop

    def run_handler() -> None:
        try:
            handler(0, None)
        except BaseException as error:
            greenlet.throw(error)

    return functools.partial(loop.run_callback, run_handler)


@contextlib.contextmanager
def ticking(handler: Handler, seconds: float) -> Iterator[Callable[[float], None]]:
    """Run handler repeatedly, once the process has used seconds of CPU time.

    It yields a function that sets that time anew. It uses SIGVTALRM, because jobs use SIGALRM
    themselves. It does nothing outside the main thread, on Windows, or if the program uses
    SIGVTALRM, as some profilers do.
    """
    if (
        not is_main_thread()
        or not hasattr(signal, "SIGVTALRM")
        or signal.getsignal(signal.SIGVTALRM) != signal.SIG_DFL
    ):
        yield lambda seconds: None
        return

    def start(seconds: float) -> None:
        seconds = min(max(seconds, TICK_SECONDS), MAX_TIMER_SECONDS)
        signal.setitimer(signal.ITIMER_VIRTUAL, seconds, TICK_SECONDS)

    def is_our_timer() -> bool:  # The job may have started a timer of its own.
        return math.isclose(signal.getitimer(signal.ITIMER_VIRTUAL)[1], TICK_SECONDS)

    def restart(seconds: float) -> None:
        if is_our_timer():
            start(seconds)

    signal.signal(signal.SIGVTALRM, handler)
    try:
        signal.siginterrupt(signal.SIGVTALRM, False)
        start(seconds)
        yield restart
    finally:
        if is_our_timer():
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        if signal.getsignal(signal.SIGVTALRM) == handler:
            signal.signal(signal.SIGVTALRM, signal.SIG_IGN)  # This discards a pending tick.
            signal.signal(signal.SIGVTALRM, signal.SIG_DFL)
