# A producer or a worker of Celery: ROLE SENTINEL... failover_libraries_test.go describes its output.
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import kombu.transport.redis
import redis
from celery import Celery, signals

# Reconnect after an error such as CLUSTERDOWN or NOREPLICAS. By default the worker exits.
kombu.transport.redis.Transport.connection_errors += (redis.ResponseError,)

role, *sentinels = sys.argv[1:]
app = Celery(broker=";".join(f"sentinel://{address}/1" for address in sentinels))
app.conf.update(
    broker_transport_options={"master_name": "mymaster", "visibility_timeout": 30},
    task_acks_late=True,
)


def report(event, job):
    os.write(1, f"{event} {job}\n".encode())


@signals.task_received.connect
def received(request, **_):
    report("received", request.args[0])


@app.task(name="run")
def run(job):
    time.sleep(0.005)
    report("ran", job)


def enqueue(job):
    try:
        run.apply_async([job], task_id=f"job-{job}")
        report("acknowledged", job)
    except Exception as error:
        print(time.strftime("%X"), repr(error), file=sys.stderr)
        report("failed", job)


if role == "worker":
    app.worker_main(["--quiet", "worker", "--concurrency=4"])
else:
    with ThreadPoolExecutor(4) as threads:
        for line in sys.stdin:
            threads.submit(enqueue, int(line))
