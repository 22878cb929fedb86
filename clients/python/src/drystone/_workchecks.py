"""Checks the arguments of Queue.work."""

import asyncio
import inspect
from collections.abc import Callable, Iterable
from datetime import timedelta

from ._arguments import MAX_DELAY, check_duration, to_ms
from ._history import MAX_STACK_BYTES, may_have_runs
from ._signals import is_main_thread

MILLISECOND = timedelta(milliseconds=1)


def check_history(history: timedelta | None, stacks: Iterable[str]) -> int:
    """Return for how many milliseconds runs are recorded, or 0."""
    if history is None or not check_duration("history", history, timedelta()):
        return 0
    if history > MAX_DELAY:
        raise ValueError("history must be at most ten years")
    if not all(map(may_have_runs, stacks)):
        raise ValueError(f"with history, a queue's name must have at most {MAX_STACK_BYTES} bytes")
    return to_ms(history)


def check_kill_after(kill_after: timedelta, timeout: timedelta | None) -> None:
    check_duration("kill_after", kill_after, MILLISECOND)
    if timeout is not None and kill_after <= timeout:
        raise ValueError(
            "kill_after must be longer than timeout, because both count from the start of the job"
        )
    if not is_main_thread():
        raise ValueError(
            "kill_after needs the main thread, because a process has only one such timer. "
            "For several jobs at once, start more processes."
        )


def check_handler(handler: Callable[..., object]) -> None:
    """Refuse a handler that would fail every job."""
    try:
        inspect.signature(handler, follow_wrapped=False).bind("value", "job")
    except TypeError as error:
        raise TypeError(f"the handler must take the arguments (value, job): {error}") from None
    except ValueError:  # A function in C may have no signature.
        pass
    if not inspect.iscoroutinefunction(handler):
        return
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return
    raise RuntimeError(
        "work blocks, and runs the thread's event loop itself. Call it from ordinary code, not "
        "from a coroutine: replace asyncio.run(main()) with queue.work(handler)."
    )
