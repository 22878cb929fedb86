"""A worker of the package for TestPackageKills. Its arguments are plain or async, and its threads.

With 0 threads, it works in the main thread. All workers append to the file TEST_JOURNAL, so the
order of its lines is the order of the events. A run writes "start" and "end", and then "held" if
its lease has lasted until after the end.
"""

import asyncio
import os
import sys
import threading
import time
from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import drystone

journal = os.open(os.environ["TEST_JOURNAL"], os.O_WRONLY | os.O_APPEND)


def record(event: str, value: Any, job: drystone.Job) -> None:
    os.write(journal, f"{event} {value['number']} {job.id} {job.lease} {os.getpid()}\n".encode())


def run(value: Any, job: drystone.Job) -> Iterator[float]:
    """Run a job, and yield the seconds for which its handler must sleep."""
    record("start", value, job)
    yield 0.02
    while value.get("gate") and not os.path.exists(value["gate"]):
        job.check_lease()
        yield 0.01
    record("end", value, job)
    job.check_lease()
    record("held", value, job)


def handle(value: Any, job: drystone.Job) -> None:
    for seconds in run(value, job):
        time.sleep(seconds)


async def handle_async(value: Any, job: drystone.Job) -> None:
    for seconds in run(value, job):
        await asyncio.sleep(seconds)


def work() -> None:
    handler = {"plain": handle, "async": handle_async}[sys.argv[1]]
    queue.work(handler, lease=timedelta(seconds=5), timeout=timedelta(minutes=10))


queue: drystone.Queue[Any] = drystone.Queue(drystone.Client(), "jobs")
threads = [threading.Thread(target=work) for _ in range(int(sys.argv[2]))]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
if not threads:
    work()
