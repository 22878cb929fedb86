# The job and the producer of the Python libraries. See jobProgram in failover_libraries_test.go.
import os
import random
import sys
import time


def report(outcome, job):
    os.write(1, f"{outcome} {job}\n".encode())


def run(job):
    if "SHORT_JOBS" not in os.environ:
        time.sleep(0.1 + 1.4 * random.random() ** 3)
    report("ran", job)


def produce(enqueue):
    for job in map(int, sys.stdin):
        try:
            enqueue(job)
            report("acknowledged", job)
        except Exception as error:
            print(time.strftime("%X"), "enqueue:", repr(error), file=sys.stderr)
            report("failed", job)
