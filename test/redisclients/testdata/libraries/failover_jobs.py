# The job and the producer of the Python libraries. See jobProgram in failover_libraries_test.go.
import os
import random
import sys
import time

# The guide's snippets send the token to the sentinels too. Those of Redis have no password in this
# test, and accept one only together with a user's name.
SENTINEL_USER = "default"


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
