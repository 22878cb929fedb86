# The producer and the worker of drystone's Python package, with its default options.
import sys

import drystone

from failover_jobs import produce, run

queue = drystone.Queue(drystone.Client(), "python")

if sys.argv[1] == "worker":
    queue.work(lambda job, _: run(job))
else:
    produce(queue.enqueue)
