"""Sends the independent requests of one call at the same time."""

import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from typing import TypeVar

Item = TypeVar("Item")
Result = TypeVar("Result")

MAX_PARALLEL_REQUESTS = 16


def map_in_parallel(send: Callable[[Item], Result], items: Sequence[Item]) -> Iterator[Result]:
    """Yield send(item) for each item in order, or raise the first error in that order.

    The first item goes alone, so that a refusal costs one request, and a single item no thread. The
    others go in batches, each of which has ended before the caller receives its first result.
    """
    yield from map(send, items[:1])
    for first in range(1, len(items), MAX_PARALLEL_REQUESTS):
        batch = [start(send, item) for item in items[first:first + MAX_PARALLEL_REQUESTS]]
        for future in batch:
            future.exception()  # waits without raising
        for future in batch:
            yield future.result()


def start(send: Callable[[Item], Result], item: Item) -> Future[Result]:
    """Call send in a thread. Unlike an executor's, it does not delay the exit after Ctrl-C."""
    future: Future[Result] = Future()

    def run() -> None:
        try:
            future.set_result(send(item))
        except BaseException as error:
            future.set_exception(error)

    try:
        threading.Thread(target=run, name="drystone request", daemon=True).start()
    except RuntimeError:  # The interpreter is exiting, or has too many threads.
        future.set_result(send(item))
    return future
