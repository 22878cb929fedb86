"""A worker with handlers whose call does not run the job. A job's value selects one."""

import asyncio
import concurrent.futures
import functools
from collections.abc import AsyncIterator, Callable, Generator, Iterator
from typing import Any

from adapter import Job, client

loops = set()


def report(job: Job) -> None:
    print(f"ran {job.value.decode()}.", flush=True)


async def handle(job: Job) -> None:
    await asyncio.sleep(0)
    loops.add(asyncio.get_running_loop())
    assert len(loops) == 1, "jobs do not share their event loop"
    report(job)


def generate(job: Job) -> Iterator[None]:
    yield
    report(job)


async def generate_async(job: Job) -> AsyncIterator[None]:
    yield
    await handle(job)


async def return_coroutine(job: Job) -> object:
    return handle(job)


class CallableObject:
    async def __call__(self, job: Job) -> None:
        await handle(job)


class AwaitableObject:
    def __init__(self, job: Job) -> None:
        self.job = job

    def __await__(self) -> Generator[Any, None, object]:
        yield from handle(self.job).__await__()
        return self


async def throw(error: BaseException) -> None:
    raise error


async def exit_in_task(job: Job) -> None:
    asyncio.create_task(throw(SystemExit(0)))
    await handle(job)


HANDLERS: dict[bytes, Callable[[Job], object]] = {
    b"own loop": lambda job: asyncio.run(asyncio.to_thread(report, job)),
    b"coroutine": handle,
    b"nested coroutine": return_coroutine,
    b"partial": functools.partial(handle),
    b"callable": CallableObject(),
    b"awaitable": AwaitableObject,
    b"future": lambda job: asyncio.gather(handle(job)),
    b"generator": generate,
    b"async generator": generate_async,
    # These jobs must fail.
    b"error": lambda job: throw(ValueError()),
    b"cancel": lambda job: throw(asyncio.CancelledError()),
    b"exit": lambda job: throw(SystemExit(0)),
    b"exit in task": exit_in_task,
    b"error in thread": lambda job: concurrent.futures.ThreadPoolExecutor().submit(int, "x"),
    b"not called": lambda job: handle,
}

client.configure(MAX_DELIVERIES=1)
client.work(lambda job: HANDLERS[job.value](job))
