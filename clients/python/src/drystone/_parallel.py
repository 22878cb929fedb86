"""Sends the independent requests of one call at the same time."""

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from typing import TypeVar

Item = TypeVar("Item")
Result = TypeVar("Result")

MAX_PARALLEL_REQUESTS = 16
BATCH_SECONDS = 1.0  # On a narrow link, a batch that takes much longer would time out as a whole.


def map_in_parallel(send: Callable[[Item], Result], items: Sequence[Item]) -> Iterator[Result]:
    """Yield send(item) for each item in order, or raise the first error in that order.

    The first item goes alone, so that a refusal costs one request, and a single item no thread. The
    others go in batches, each of which has ended before the caller receives its first result. The
    time of a batch decides the size of the next one.
    """
    began = time.monotonic()
    results = [send(item) for item in items[:1]]
    done = len(results)
    size = next_batch_size(1, time.monotonic() - began)
    yield from results
    while done < len(items):
        began = time.monotonic()
        batch = [start(send, item) for item in items[done:done + size]]
        for future in batch:
            future.exception()  # waits without raising
        done += len(batch)
        size = next_batch_size(len(batch), time.monotonic() - began)
        for future in batch:
            yield future.result()


def next_batch_size(size: int, seconds: float) -> int:
    """Return how many requests fit into BATCH_SECONDS, if size requests took so many seconds."""
    fitting = int(size * BATCH_SECONDS / max(seconds, 1e-6))
    return max(1, min(fitting, MAX_PARALLEL_REQUESTS))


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
