"""A worker of the package, whose job "hang" exceeds its timeout.

Its arguments are the name of a function in HANDLERS, and "main" or "thread".
"""

import asyncio
import sys
import threading
import time
from collections.abc import Callable
from datetime import timedelta

import drystone


def sleep() -> None:
    try:
        time.sleep(1000)
    finally:
        print("interrupted", flush=True)


async def sleep_async() -> None:
    try:
        await asyncio.sleep(1000)
    finally:
        print("interrupted", flush=True)


async def block_loop() -> None:
    sleep()


def go_on() -> None:
    while True:
        try:
            sleep()
        except BaseException:
            pass


async def go_on_async() -> None:
    while True:
        try:
            await sleep_async()
        except BaseException:
            pass


HANDLERS: dict[str, Callable[[], object]] = {
    function.__name__: function for function in (sleep, sleep_async, block_loop, go_on, go_on_async)
}


def handle(value: bytes, job: drystone.Job) -> object:
    print(f"began {value.decode()}.", flush=True)
    return HANDLERS[sys.argv[1]]() if value == b"hang" else None


def work() -> None:
    # The lease outlasts the test, so only the timeout can free the job's place.
    drystone.Queue(drystone.Client(), "jobs", decode=bytes).work(
        handle, timeout=timedelta(seconds=2), lease=timedelta(hours=1), max_deliveries=1
    )


if sys.argv[2] == "main":
    work()
else:
    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
