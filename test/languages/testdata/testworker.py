"""The example worker, with a handler that a test controls through the values of jobs.

TEST_SETTINGS is a JSON object that replaces constants of the worker, such as LEASE_SECONDS.
"""

import hashlib
import json
import os
import time

import worker


def handle(job: worker.Job) -> None:
    digest = hashlib.sha256(job.value).hexdigest()
    print("started", digest, job.deliveries, flush=True)
    if job.value == b"fail once" and job.deliveries == 1:
        raise ValueError("no mailbox \udcff")  # The message is not valid Unicode.
    if job.value.startswith(b"wait for "):
        while not os.path.exists(job.value.removeprefix(b"wait for ")):
            job.check_lease()
            time.sleep(0.01)
    print("finished", digest, job.deliveries, flush=True)


for name, value in json.loads(os.environ["TEST_SETTINGS"]).items():
    assert hasattr(worker, name), name
    setattr(worker, name, value)
worker.main(handle)
