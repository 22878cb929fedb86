"""Tracks the calls that a job has passed to an executor, as asyncio.to_thread does.

Cancelling a coroutine ends its wait for such a call, but not the call. So an ordered group must
wait for the call too.
"""

import asyncio
import contextlib
from collections.abc import Callable
from concurrent.futures import Executor, Future
from typing import Any


class Offloads:
    def __init__(self, is_in_job: Callable[[], bool]) -> None:
        self.is_in_job = is_in_job  # An earlier task, such as a pool's, may use an executor too.
        self.pending: set[Future[Any]] = set()
        self.loops: set[asyncio.AbstractEventLoop] = set()
        self.patches = contextlib.ExitStack()

    def add(self, call: Future[Any]) -> None:
        self.pending.add(call)
        call.add_done_callback(self.pending.discard)

    def track(self, loop: asyncio.AbstractEventLoop | None) -> None:
        """Replace the loop's run_in_executor until close, because asyncio has no hook for it."""
        if loop is None or loop in self.loops or not hasattr(loop, "__dict__"):
            return
        self.loops.add(loop)
        original = loop.run_in_executor

        def run_in_executor(executor: Executor | None, func: Any, *args: Any) -> Any:
            if not self.is_in_job():
                return original(executor, func, *args)
            if executor is None:  # The default executor is private, and so are its futures.
                call: Future[None] = Future()
                waiter = original(None, run_unless_cancelled, call, func, *args)
                waiter.add_done_callback(lambda _: call.cancel())
            else:
                call = executor.submit(func, *args)
                waiter = asyncio.wrap_future(call, loop=loop)
            self.add(call)
            return waiter

        attributes: dict[str, object] = vars(loop)
        if "run_in_executor" in attributes:  # The program has replaced it too.
            self.patches.callback(lambda: attributes.update(run_in_executor=original))
        else:
            self.patches.callback(lambda: attributes.pop("run_in_executor", None))
        attributes["run_in_executor"] = run_in_executor

    def close(self) -> None:
        self.patches.close()


def run_unless_cancelled(call: Future[None], function: Any, *args: Any) -> Any:
    """Return the function's result, while call reflects whether it runs."""
    if not call.set_running_or_notify_cancel():
        return None
    try:
        return function(*args)
    finally:
        call.set_result(None)
