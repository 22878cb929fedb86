import sys

from celery_job import app
from failover_jobs import produce, run

# By default, a task that a worker has recorded and not finished returns only after an hour.
app.conf.broker_transport_options.update(visibility_timeout=60, unacked_mutex_expire=30)
task = app.task(run)

if sys.argv[1] == "worker":
    app.worker_main(["--quiet", "worker", "--concurrency=4"])
else:
    produce(task.delay)
