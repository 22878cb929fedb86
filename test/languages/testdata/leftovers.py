"""A worker whose jobs fail while their other tasks are unfinished. A job's value selects how.

Each such task prints "ended NAME." when it has cleaned up. The job "last" checks what has survived.
"""

import asyncio
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator

from adapter import client

STEP_SECONDS = 1000  # The package cancels the tasks of a failed job.

requests: "asyncio.Queue[asyncio.Future[None]]" = asyncio.Queue()
pool: "list[asyncio.Task[None]]" = []


async def serve_pool() -> None:
    """Start a connection for each request, as a pool's own task would."""
    while True:
        request = await requests.get()
        pool.append(asyncio.create_task(asyncio.sleep(1000)))
        request.set_result(None)


async def open_pool(name: str) -> None:
    pool.append(asyncio.create_task(serve_pool()))


async def step(name: str) -> None:
    try:
        await asyncio.sleep(STEP_SECONDS)
    finally:
        await asyncio.sleep(0.05)
        print(f"ended {name}.", flush=True)


async def throw(error: BaseException) -> None:
    await asyncio.sleep(0.01)
    raise error


async def gather(name: str, error: BaseException) -> None:
    await asyncio.gather(throw(error), step(name))


async def start_step(name: str) -> None:
    asyncio.create_task(step(name))
    await asyncio.sleep(0)


async def fail_after_subtask(name: str) -> None:
    await asyncio.create_task(start_step(name))
    raise ValueError


async def exit_at_end() -> None:
    try:
        await asyncio.sleep(STEP_SECONDS)
    finally:
        sys.exit(0)


async def exit_in_cleanup(name: str) -> None:
    await asyncio.gather(exit_at_end(), gather(name, ValueError()))


def fail_in_generator(name: str) -> Iterator[Awaitable[None]]:
    yield start_step(name)
    raise ValueError


async def fail_in_async_generator(name: str) -> AsyncIterator[Awaitable[None]]:
    try:
        yield throw(ValueError())
    finally:
        await asyncio.sleep(0.05)
        print(f"ended {name}.", flush=True)


async def use_pool(name: str) -> None:
    request = asyncio.get_running_loop().create_future()
    requests.put_nowait(request)
    await request
    await gather(name, ValueError())


async def check_survivors(name: str) -> None:
    assert len(pool) == 2, pool
    assert asyncio.all_tasks() == {*pool, asyncio.current_task()}, asyncio.all_tasks()


HANDLERS: dict[str, Callable[[str], object]] = {
    "open the pool": open_pool,
    "last": check_survivors,
    # These jobs fail.
    "future": lambda name: asyncio.gather(throw(ValueError()), step(name)),
    "error": lambda name: gather(name, ValueError()),
    "cancel": lambda name: gather(name, asyncio.CancelledError()),
    "exit": lambda name: gather(name, SystemExit(0)),
    "subtask": fail_after_subtask,
    "exit in cleanup": exit_in_cleanup,
    "generator": fail_in_generator,
    "async generator": fail_in_async_generator,
    "use the pool": use_pool,
}

asyncio.set_event_loop(asyncio.new_event_loop())
# The test counts nacks, so a slow node must not cause a retry.
client.configure(MAX_DELIVERIES=1, TIMEOUT_SECONDS=60)
client.work(lambda job: HANDLERS[job.value.decode()](job.value.decode()))
