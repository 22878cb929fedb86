"""A worker of the package for TestOrderedGroups. groupworkers_test.go describes its jobs.

The arguments are its name, the journal's path, its threads, and the lease in seconds.
"""

import os
import sys
import threading
import time
from datetime import timedelta

import drystone

name, path, slots, lease = sys.argv[1:]
journal = os.open(path, os.O_WRONLY | os.O_APPEND)


def handle(value: str, job: drystone.Job) -> None:
    group, number, failures, gate = value.split(" ", 3)

    def record(event: str) -> None:
        os.write(journal, f"{event} {group} {number} {job.lease} {name}\n".encode())

    record("start")
    time.sleep(0.002)
    while not os.path.exists(gate):
        time.sleep(0.02)
    fails = job.deliveries <= int(failures)
    record("failed" if fails else "done")
    job.check_lease()
    record("held")
    if fails:
        raise ValueError("a planned failure")


def work() -> None:
    queue.work(handle, lease=timedelta(seconds=float(lease)), max_deliveries=None,
               backoff=timedelta(milliseconds=100), max_backoff=timedelta(seconds=1))


queue: drystone.Queue[str] = drystone.Queue(drystone.Client(), "jobs")
threads = [threading.Thread(target=work) for _ in range(int(slots))]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
