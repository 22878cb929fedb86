"""Runs a job to its end after its handler has returned.

Calling an async def or a generator function does not run its body. The call only returns a
coroutine or a generator, which the worker must run before it acknowledges the job.
"""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import inspect
import threading
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator
from typing import Any

from ._errors import GiveUp, RetryAfter
from ._log import log
from ._loops import EventLoops, find_thread_loop
from ._offloads import Offloads

CLEANUP_SECONDS = 3.0  # The cancelled tasks of a failed job have this long to end.
POLL_SECONDS = 0.02  # the time between two checks for the end of a job's remaining work

# Identifies the job for which code runs. Tasks and callbacks inherit it from their creator.
owner: contextvars.ContextVar[object] = contextvars.ContextVar("drystone_job", default=None)


class Runner:
    """Runs the result of one call of a handler to its end."""

    def __init__(self, loops: EventLoops, tracks_offloads: bool) -> None:
        self.loops = loops
        self.offloads = Offloads(lambda: owner.get() is self.identity) if tracks_offloads else None
        self.is_cancelled = False  # The timeout has cancelled the handler's coroutine.
        self.cancelled: set[asyncio.Task[Any]] = set()  # the tasks that the failed job has left
        self.loop: asyncio.AbstractEventLoop | None = None  # None until the job has used one
        self.earlier: set[asyncio.Task[Any]] = set()  # the tasks that are not this job's
        self.task: asyncio.Future[Any] | None = None  # the job's task, while the loop runs
        self.identity = object()
        owner.set(self.identity)

    def call(self, call_handler: Callable[[], object]) -> None:
        """Call the handler, and run its result."""
        self.loops.catch_up(self.loops.last)  # A def may use a pool, or start tasks, at once.
        if self.offloads:
            self.offloads.track(find_thread_loop())
        self.run(call_handler())

    def close(self) -> None:
        if self.offloads:
            self.offloads.close()

    def run(self, result: object) -> None:
        """Await or exhaust the result of a handler, if it is a coroutine, future or generator.

        The result's type decides, and not the handler's: an async def that is wrapped in a
        partial, a decorator or a callable object can look like an ordinary function.
        """
        if inspect.isawaitable(result):
            value = self.run_in_loop(result)
            if value is not result:  # Awaiting a connection pool often returns the pool.
                self.run(value)
        elif isinstance(result, concurrent.futures.Future):
            if self.offloads:
                self.offloads.add(result)
            try:
                self.run(result.result())
            finally:
                result.cancel()  # After a timeout, a call that is still queued must not begin.
        elif isinstance(result, Generator):
            with contextlib.closing(result):
                for step in result:
                    self.run(step)
        elif isinstance(result, AsyncGenerator):
            self.run_in_loop(exhaust(result))
        elif isinstance(result, (GiveUp, RetryAfter)):  # A return would acknowledge the job.
            raise result
        elif inspect.isroutine(result) or isinstance(result, functools.partial):
            raise TypeError(
                f"the handler returned {result!r} without calling it; check its decorators"
            )

    def run_in_loop(self, work: Awaitable[object]) -> object:
        loop = work.get_loop() if isinstance(work, asyncio.Future) else self.loops.get()
        if loop is not self.loop:
            if loop is not self.loops.last and not isinstance(work, asyncio.Future):
                self.loops.catch_up(loop)
            self.loop = loop
            if self.offloads:
                self.offloads.track(loop)
            self.earlier = asyncio.all_tasks(loop)
            if isinstance(work, asyncio.Future):  # The handler has already created its tasks.
                self.earlier = set(filter(has_started, self.earlier))
        self.task = asyncio.ensure_future(work, loop=loop)
        try:
            return self.complete(loop, self.task)
        finally:
            self.task = None

    def complete(self, loop: asyncio.AbstractEventLoop, work: Awaitable[object]) -> object:
        """Run the loop until work is done.

        Meanwhile an earlier task, such as a pool's, may start tasks. They join self.earlier.
        """
        factory: Any = loop.get_task_factory()

        def create(loop: asyncio.AbstractEventLoop, code: Any, /, **options: Any) -> Any:
            if factory:
                task = factory(loop, code, **options)
            else:
                task = asyncio.Task(code, loop=loop, **options)
            if owner.get() is not self.identity:
                self.earlier.add(task)
                task.add_done_callback(self.earlier.discard)
            return task

        loop.set_task_factory(create)
        ours = loop.get_task_factory()
        try:
            return loop.run_until_complete(work)
        finally:
            self.loops.record_run(loop)
            if loop.get_task_factory() is ours:  # The job may have installed its own.
                loop.set_task_factory(factory)

    def cancel(self, timeout: float) -> bool:
        """Cancel the coroutine from another thread.

        It returns False if no coroutine runs, or if the loop is blocked for timeout seconds.
        """
        task = self.task
        if task is None:
            return False
        is_cancelled = threading.Event()

        def cancel_in_loop(task: asyncio.Future[Any]) -> None:
            self.is_cancelled = task.cancel()
            is_cancelled.set()

        with contextlib.suppress(RuntimeError):  # The handler has closed the loop.
            task.get_loop().call_soon_threadsafe(cancel_in_loop, task)
        return is_cancelled.wait(timeout)

    def cancel_remaining_tasks(self) -> None:
        """End the tasks that a failed job has started, such as the other steps of a gather.

        They would otherwise stay in the loop, and resume during a later job without their lease.
        """
        loop = self.loop
        if loop is None or loop.is_closed() or loop.is_running():
            return
        tasks = asyncio.all_tasks(loop) - self.earlier
        if tasks:
            log.warning("cancelling the tasks that a failed job has left: %r", tasks)
        for task in tasks:
            task.cancel()
        self.cancelled = tasks
        deadline = time.monotonic() + CLEANUP_SECONDS
        while tasks and (timeout := deadline - time.monotonic()) > 0:
            with contextlib.suppress(SystemExit, RuntimeError):  # A task may stop the loop.
                self.complete(loop, asyncio.wait(tasks, timeout=timeout))
            tasks = asyncio.all_tasks(loop) - self.earlier
        if tasks:
            log.error("these tasks ignore their cancellation, and will go on: %r", tasks)

    def has_remaining_work(self) -> bool:
        """Report whether offloads or cancelled tasks go on. It is False unless they are tracked."""
        if self.offloads is None:
            return False
        has_tasks = not all(task.done() for task in self.cancelled)
        return bool(self.offloads.pending) or (has_tasks and self.find_idle_loop() is not None)

    def await_remaining_work(self) -> None:
        """Wait for the cancelled tasks and the offloads, if those are tracked.

        The loop runs meanwhile, because a thread may wait for a coroutine.
        """
        while self.has_remaining_work():
            if loop := self.find_idle_loop():
                with contextlib.suppress(SystemExit, RuntimeError):  # A task may stop the loop.
                    self.complete(loop, asyncio.sleep(POLL_SECONDS))
            else:
                time.sleep(POLL_SECONDS)

    def find_idle_loop(self) -> asyncio.AbstractEventLoop | None:
        """Return the job's loop, if this thread can run it."""
        loop = self.loop or find_thread_loop()
        return None if loop is None or loop.is_closed() or loop.is_running() else loop


async def exhaust(steps: AsyncGenerator[object, None]) -> None:
    async with contextlib.aclosing(steps):
        async for step in steps:
            if inspect.isawaitable(step):
                await step


def has_started(task: asyncio.Task[Any]) -> bool:
    coroutine = task.get_coro()
    if not inspect.iscoroutine(coroutine):
        return True
    return inspect.getcoroutinestate(coroutine) != inspect.CORO_CREATED
