"""A user's program for the package, without any setting. It prints each job's stack and value."""

import sys

import drystone


def handle(value: bytes, job: drystone.Job) -> None:
    print(f"{job.stack}: {value!r}", flush=True)


(stack,) = sys.argv[1:]
drystone.Queue(drystone.Client(), stack, decode=bytes).work(handle)
