# Runs a Celery worker in database 1 of an address. Each task counts itself and sends the next, so
# the count stops if one is lost.
import sys
import time

import celery
import redis

url = f"redis://{sys.argv[1]}/1"
app, counter = celery.Celery(broker=url, backend=url), redis.from_url(url)
app.conf.update(task_acks_late=True)


@app.task(name="relay")
def relay():
    time.sleep(0.02)
    counter.incr("tasks")
    relay.delay()


relay.delay()
app.worker_main(["--quiet", "worker", "--concurrency=2"])
