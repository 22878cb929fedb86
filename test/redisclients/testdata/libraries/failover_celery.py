import gc
import sys

from celery_job import app, sentinels
from failover_jobs import SENTINEL_USER, produce, run

sentinels["username"] = SENTINEL_USER

# By default, a task that a worker has recorded and not finished returns only after an hour.
app.conf.broker_transport_options.update(visibility_timeout=60, unacked_mutex_expire=30)
task = app.task(run)


def enqueue(job):
    gc.collect()
    task.delay(job)


if sys.argv[1] == "worker":
    app.worker_main(["--quiet", "worker", "--concurrency=4"])
else:
    # redis-py 4.3 deadlocks if Python collects garbage while it reconnects, on redis-server too:
    # https://github.com/redis/redis-py/issues/2883. So the producer collects only between jobs.
    gc.disable()
    gc.freeze()  # each collection skips the objects of the imports
    produce(enqueue)
