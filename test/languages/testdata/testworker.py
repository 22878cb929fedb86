"""A worker with a handler that a test controls through the values of jobs."""

import asyncio
import hashlib
import multiprocessing
import os
import signal
import sys
import time

from adapter import Job, client


def terminate_children() -> None:
    for delay in [0.1] + 20 * [0.0]:  # Without a delay, the signal races with the child's start.
        child = multiprocessing.get_context("fork").Process(target=time.sleep, args=(30,))
        child.start()
        child.join(delay)
        child.terminate()
        child.join()
        assert child.exitcode == -signal.SIGTERM, child.exitcode


def let_children_exit() -> None:
    for error, status in [(SystemExit(7), 7), (ValueError(), 1)]:
        child = os.fork()
        if child == 0:
            raise error
        assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == status


def handle(job: Job) -> None:
    digest = hashlib.sha256(job.value).hexdigest()
    print("started", digest, job.deliveries, flush=True)
    if job.value == b"fail once" and job.deliveries == 1:
        raise ValueError("no mailbox \udcff")  # The message is not valid Unicode.
    if job.value == b"exit":
        sys.exit(0)
    if job.value == b"cancel":
        raise asyncio.CancelledError
    if job.value == b"terminate children":
        terminate_children()
    if job.value == b"let children exit":
        let_children_exit()
    if job.value.startswith(b"wait for "):
        while not os.path.exists(job.value.removeprefix(b"wait for ")):
            job.check_lease()
            time.sleep(0.01)
    print("finished", digest, job.deliveries, flush=True)


client.work(handle)
