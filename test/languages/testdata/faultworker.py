"""A worker for the table of faults. It prints the same lines as testworker.py.

The arguments are "package" or "plain", the stack, the lease in seconds, and the most deliveries.
"""

import hashlib
import logging
import os
import signal
import sys
import time
from datetime import timedelta

import drystone
import plain_worker

failed = False


def handle(value: bytes, _: object) -> None:
    global failed
    digest = hashlib.sha256(value).hexdigest()
    os.write(1, f"started {digest} \n".encode())
    if value == b"fail once" and not failed:
        failed = True
        raise ValueError("no mailbox")
    while value.startswith(b"wait for ") and not os.path.exists(value.removeprefix(b"wait for ")):
        time.sleep(0.01)
    os.write(1, f"finished {digest} \n".encode())


kind, stack = sys.argv[1:3]
lease, max_deliveries = map(int, sys.argv[3:])
if kind == "plain":
    plain_worker.LEASE_SECONDS = lease
    plain_worker.MAX_DELIVERIES = max_deliveries
    plain_worker.POLL_SECONDS = 1  # The test's stop waits for the poll.
    signal.signal(signal.SIGTERM, plain_worker.stop)
    plain_worker.work(stack, handle)
else:
    logging.basicConfig(format="%(asctime)s %(message)s", level=logging.INFO)
    queue = drystone.Queue(drystone.Client(), stack, decode=bytes)
    queue.work(handle, lease=timedelta(seconds=lease), max_deliveries=max_deliveries)
