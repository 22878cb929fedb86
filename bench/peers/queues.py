"""The producers and workers of the rows in python.go.

    queues.py LIBRARY ADDRESSES enqueue JOBS
    queues.py LIBRARY ADDRESSES work PROCESSES

Each job appends a byte to the file "runs" in the working directory. A process imports only the
library that it uses, because RQ forks for each job.
"""

import ctypes
import importlib
import os
import signal
import sys
from collections.abc import Callable
from typing import Any

QUEUE = "jobs"
VALUE = 128 * "x"
PR_SET_PDEATHSIG = 1

runs = os.open("runs", os.O_WRONLY | os.O_APPEND)


def run_job(value: str, job: object = None) -> None:
    os.write(runs, b".")


def fork_workers(processes: int, work: Callable[[], object]) -> None:
    """Run the workers in child processes, and exit when one of them ends."""
    for _ in range(processes):
        if os.fork() == 0:
            ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
            work()
            sys.exit(0)
    os.wait()
    sys.exit("a worker has ended")


class Drystone:
    def __init__(self, addresses: str) -> None:
        drystone = importlib.import_module("drystone")
        self.queue = drystone.Queue(drystone.Client(addresses), QUEUE)

    def enqueue(self) -> None:
        self.queue.enqueue(VALUE)

    def work(self, processes: int) -> None:
        fork_workers(processes, lambda: self.queue.work(run_job))


class Celery:
    def __init__(self, address: str) -> None:
        self.app = importlib.import_module("celery").Celery(broker=f"redis://{address}")
        self.task = self.app.task(run_job, name="run_job", ignore_result=True)

    def enqueue(self) -> None:
        self.task.delay(VALUE)

    def work(self, processes: int) -> None:
        quiet = ["--without-gossip", "--without-mingle", "--without-heartbeat"]
        self.app.worker_main(["worker", f"--concurrency={processes}", *quiet])


class RQ:
    def __init__(self, address: str) -> None:
        self.rq = importlib.import_module("rq")
        self.redis = importlib.import_module("redis").Redis.from_url(f"redis://{address}")
        self.queue = self.rq.Queue(QUEUE, connection=self.redis)

    def enqueue(self) -> None:
        self.queue.enqueue("queues.run_job", VALUE, result_ttl=0)

    def work(self, processes: int) -> None:
        importlib.import_module("queues")  # Otherwise each job's process would import it.
        fork_workers(processes, self.work_alone)

    def work_alone(self) -> None:
        self.rq.Worker([self.queue], connection=self.redis).work(logging_level="WARNING")


def main(name: str, addresses: str, action: str, count: str) -> None:
    libraries: dict[str, Any] = {"drystone": Drystone, "celery": Celery, "rq": RQ}
    library = libraries[name](addresses)
    if action == "work":
        library.work(int(count))
        return
    for _ in range(int(count)):
        library.enqueue()


if __name__ == "__main__":
    main(*sys.argv[1:])
