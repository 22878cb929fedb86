"""Closes the connections that an async task opens in the threads of asyncio.to_thread."""

import asyncio
import contextvars
import functools
import threading
import weakref
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from django.core.cache import caches

from ._connections import close, thread_connections


class ThreadContext(threading.local):
    """The context variables of one thread. Of these, only its cache backends outlast a task.

    Django keeps the language, the time zone and the cache backends in context variables, and each
    new backend opens a connection.
    """

    def __init__(self) -> None:
        self.context = contextvars.copy_context()
        self.tasks_ended = 0  # identifies the task that the context belongs to

    def run(self, call: Callable[[], object], tasks_ended: int) -> object:
        if tasks_ended != self.tasks_ended:
            backends = self.context.run(list_cache_backends)
            self.context = contextvars.copy_context()
            self.tasks_ended = tasks_ended
            for alias, backend in backends.items():
                self.context.run(caches.__setitem__, alias, backend)
        return self.context.run(call)


def list_cache_backends() -> dict[str, Any]:
    """Return the backends that the current context has built. caches.all omits their aliases."""
    return {alias: caches[alias] for alias in caches if hasattr(caches._connections, alias)}


class TaskThreads(ThreadPoolExecutor):
    """An event loop's default executor, whose threads keep a connection only during one task."""

    def __init__(self) -> None:
        super().__init__(thread_name_prefix="asyncio")
        self.lock = threading.Lock()
        self.tasks_ended = 0
        self.context = ThreadContext()
        self.idle: dict[int, list[Any]] = {}  # the connections of each idle thread

    def submit(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        call = functools.partial(function, *args, **kwargs)
        return super().submit(self.run, call, self.tasks_ended)

    def run(self, call: Callable[[], object], tasks_ended: int) -> object:
        with self.lock:
            self.idle.pop(threading.get_ident(), None)
        try:
            return self.context.run(call, tasks_ended)
        finally:
            with self.lock:
                if tasks_ended == self.tasks_ended:
                    self.idle[threading.get_ident()] = thread_connections()
                else:  # The call has outlasted its task, as after a timeout.
                    for connection in thread_connections():
                        close(connection)

    def idle_connections(self) -> list[Any]:
        with self.lock:
            return [connection for connections in self.idle.values() for connection in connections]

    def end_task(self) -> None:
        """Close the connections of the idle threads. A busy thread closes its own afterwards."""
        with self.lock:
            self.tasks_ended += 1
            while self.idle:
                for connection in self.idle.popitem()[1]:
                    close(connection)


executors: weakref.WeakKeyDictionary[object, TaskThreads] = weakref.WeakKeyDictionary()


def loop_threads() -> TaskThreads:
    """Return the running loop's executor. It stays unused if the project has set its own."""
    loop = asyncio.get_running_loop()
    if loop not in executors:
        executors[loop] = TaskThreads()
        if getattr(loop, "_default_executor", None) is None:
            loop.set_default_executor(executors[loop])
    return executors[loop]
