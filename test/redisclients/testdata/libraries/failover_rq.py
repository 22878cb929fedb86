import sys
import threading
import time

import redis
import rq

from connection import connection, sentinel
from failover_jobs import SENTINEL_USER, produce, run

for client in sentinel.sentinels:
    client.get_connection_kwargs()["username"] = SENTINEL_USER

queue = rq.Queue(connection=connection)


def recover_jobs() -> None:
    """Requeues abandoned jobs, as RQ's workers do at most every ten minutes."""
    while True:
        time.sleep(10)
        try:
            queue.started_job_registry.cleanup()
        except redis.RedisError as error:
            print(time.strftime("%X"), "cleanup:", repr(error), file=sys.stderr)


if sys.argv[1] == "worker":
    rq.Worker([queue], connection=connection).work(logging_level="WARNING")
else:
    threading.Thread(target=recover_jobs, daemon=True).start()
    produce(lambda job: queue.enqueue(run, job, retry=rq.Retry(max=3)))
