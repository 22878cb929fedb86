"""The producer of TestPackageKills. Its argument is the queue's concurrency limit.

For each line "FIRST END" of its input, it enqueues the jobs with the numbers of that range.
"""

import sys
from typing import Any

import drystone

queue: drystone.Queue[Any] = drystone.Queue(drystone.Client(), "jobs")
queue.set_limit(concurrency=int(sys.argv[1]))
print("the limit is set", flush=True)
for line in sys.stdin:
    for number in range(*map(int, line.split())):
        key = None
        while True:
            try:
                queue.enqueue({"number": number}, key=key)
                break
            except drystone.UnknownOutcomeError as error:
                key = error.key
        print(f"enqueued {number}.", flush=True)
