import sys

import rq

from connection import connection
from failover_jobs import produce, run

queue = rq.Queue(connection=connection)
if sys.argv[1] == "worker":
    rq.Worker([queue], connection=connection).work(logging_level="WARNING")
else:
    produce(lambda job: queue.enqueue(run, job))
