"""Pushes each job from another thread or process, as a web server does."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor

from adapter import client

client.configure(TIMEOUT_SECONDS=1)


def push_in_new_thread() -> None:
    with ThreadPoolExecutor() as executor:
        executor.submit(client.push, "jobs", "job").result()


def push_together(barrier: threading.Barrier) -> None:
    barrier.wait()
    client.push("jobs", "job")


push_in_new_thread()  # Only this push waits for the first node, which hangs.
push_in_new_thread()
with ThreadPoolExecutor(4) as threads:
    list(threads.map(push_together, 4 * [threading.Barrier(4)]))
if os.fork() == 0:
    client.push("jobs", "job")
    os._exit(0)
assert os.wait()[1] == 0
client.push("jobs", "job")
