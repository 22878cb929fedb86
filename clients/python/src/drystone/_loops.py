"""Provides the event loop for the jobs of one call of work."""

import asyncio
import contextlib
import gc
import inspect
import os
import sys
import time
from typing import Any

from ._log import log

CLOSE_SECONDS = 3.0  # Async generators have this long to end before a close.
IDLE_SECONDS = 0.05  # A loop that has not run for this long catches up before the next job.
CATCH_UP_ITERATIONS = 10  # With TLS, the end of a connection passes through several callbacks.


class EventLoops:
    """Finds or creates the thread's event loop, and closes only a loop that it has created.

    All jobs of a thread share its loop, because a loop for each job would break the connection
    pools that jobs share.
    """

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.created: asyncio.AbstractEventLoop | None = None
        self.last: asyncio.AbstractEventLoop | None = None  # the loop that has run most recently
        self.idle_since = 0.0

    def get(self) -> asyncio.AbstractEventLoop:
        """Return the thread's event loop, which the program may have set, or else our own."""
        loop = find_thread_loop()
        if loop is not None and not loop.is_closed():
            return loop
        # A job may have closed our loop, or only have unset it, as asyncio.run does.
        if self.created is None or self.created.is_closed():
            self.created = asyncio.new_event_loop()
        asyncio.set_event_loop(self.created)
        return self.created

    def record_run(self, loop: asyncio.AbstractEventLoop) -> None:
        self.last = loop
        self.idle_since = time.monotonic()

    def catch_up(self, loop: asyncio.AbstractEventLoop | None) -> None:
        """Let an idle loop handle its due timers and closed connections.

        A pool drops a connection only when its loop reports the end, so a job that began earlier
        would get the dead connection. The jobs of a backlog keep the loop running, and skip this.
        """
        if loop is None or loop.is_closed() or loop.is_running():
            return
        if loop is self.last and time.monotonic() - self.idle_since < IDLE_SECONDS:
            return
        loop.run_until_complete(iterate(CATCH_UP_ITERATIONS))
        self.record_run(loop)

    def close(self) -> None:
        if os.getpid() != self.pid:  # A forked child shares the loop's selector with its parent.
            return
        loop = self.created
        if loop is None or loop.is_running():  # A job may have passed it to another thread.
            return
        was_thread_loop = find_thread_loop() is loop
        if was_thread_loop:
            unset_thread_loop()  # Otherwise the thread itself would count as a user of the loop.
        if loop.is_closed():
            return
        if not is_in_use(loop):
            with contextlib.closing(loop):
                end_generators(loop)
        elif was_thread_loop:  # A later call of work needs it for the same pools and locks.
            asyncio.set_event_loop(loop)


async def iterate(iterations: int) -> None:
    for _ in range(iterations):
        await asyncio.sleep(0)


def is_in_use(loop: asyncio.AbstractEventLoop) -> bool:
    """Report whether jobs have left tasks, connections or other objects that need this loop."""
    if asyncio.all_tasks(loop) or any(is_bound(o, loop) for o in gc.get_referrers(loop)):
        return True
    # No public function lists the connections, so a loop such as uvloop counts as being in use.
    transports = getattr(loop, "_transports", None)
    return transports is None or not all(t.is_closing() for t in list(transports.values()))


def is_bound(referrer: object, loop: asyncio.AbstractEventLoop) -> bool:
    """Report whether an object keeps a loop as asyncio's locks and aiohttp's sessions do.

    Depending on Python's version, the referrer is that object, or the dict of its attributes.
    """
    if type(referrer) is dict:
        return referrer.get("_loop") is loop
    return inspect.getattr_static(referrer, "_loop", None) is loop


def end_generators(loop: asyncio.AbstractEventLoop) -> None:
    """Close the async generators that jobs have left."""
    closing = loop.create_task(loop.shutdown_asyncgens())
    with contextlib.suppress(SystemExit, RuntimeError):  # A generator may stop the loop.
        loop.run_until_complete(asyncio.wait([closing], timeout=CLOSE_SECONDS))
    if not closing.done():
        log.error("closing the event loop, although an async generator has not ended")


def policy_state() -> Any:
    """Return the event loop policy's state for this thread, or None if it is not needed or known.

    Before Python 3.14, get_event_loop creates a loop in the main thread, unless set_event_loop was
    called there. No public function reads or resets that state.
    """
    if sys.version_info >= (3, 14):
        return None
    return getattr(asyncio.get_event_loop_policy(), "_local", None)


def find_thread_loop() -> asyncio.AbstractEventLoop | None:
    """Return the thread's event loop if it has one, without creating it."""
    with contextlib.suppress(RuntimeError):
        return asyncio.get_running_loop()
    if getattr(policy_state(), "_loop", True) is None:
        return None
    with contextlib.suppress(RuntimeError, DeprecationWarning):  # The thread has no loop.
        return asyncio.get_event_loop()
    return None


def unset_thread_loop() -> None:
    """Leave the thread as if it had never had a loop, so that get_event_loop may create one."""
    asyncio.set_event_loop(None)
    state = policy_state()
    if hasattr(state, "_set_called"):
        state._set_called = False
