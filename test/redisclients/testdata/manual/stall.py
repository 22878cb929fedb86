# Writes once with each library for each line of its input, at the same time. After each round, it
# prints how many jobs the queues of RQ and Celery have, and how many locks it has got.
import sys
from concurrent.futures import ThreadPoolExecutor

import rq

import manual_celery
import manual_lock
import manual_producer

# This connection has no worker, which would raise its timeout.
queue = rq.Queue("stalled", connection=manual_producer.connection)
broker = manual_celery.app.connection_for_write()
locks = 0


def enqueue():
    # Without a pipeline, RQ 2.4 first sends an idempotent SADD, and the stall would miss the push.
    with queue.connection.pipeline() as pipeline:
        queue.enqueue("math.factorial", 5, pipeline=pipeline)
        pipeline.execute()


with ThreadPoolExecutor(3) as threads:
    for line in sys.stdin:
        lock = manual_lock.connection.lock("locks:" + line.strip(), timeout=600)
        writes = [
            threads.submit(enqueue),
            threads.submit(manual_celery.app.send_task, "celery.accumulate", queue="stalled"),
            threads.submit(lock.acquire, blocking=False),
        ]
        locks += [write.result() for write in writes][-1]
        tasks = broker.default_channel.client.llen("stalled")
        print(f"RQ={queue.count} Celery={tasks} Lock={locks}", flush=True)
