"""Enqueues the numbers below a count with enqueue_many, and prints each result as JSON.

Runs of plain and unique jobs alternate. The last job of each run of unique ones is a duplicate.
"""

import json
import sys
from collections.abc import Mapping

import drystone

RUN = 700


def options(number: int) -> Mapping[str, str]:
    if number // RUN % 2 == 0:
        return {}
    is_last = number % RUN == RUN - 1
    return {"unique": f"job é/{number - 1 if is_last else number}"}


queue = drystone.Queue(drystone.Client(), "jobs")
for result in queue.enqueue_many(range(int(sys.argv[1])), options=options):
    print(json.dumps({"Job": result.job, "Duplicate": result.duplicate}))
