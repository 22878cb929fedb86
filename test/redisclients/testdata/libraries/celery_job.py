# Starts Celery's worker on this module, and runs a task, a delayed one and a chord.
#
# A worker that reconnects pauses for several seconds, and puts its unfinished tasks back into the
# queue. So a task can run twice if the worker's node restarts while the task is running.
#
# `drystone queues` has a row for each priority, with a name such as celery\x06\x163. It omits
# running tasks and those with a countdown, which workers have taken; HLEN unacked counts them.
import subprocess
import sys
import time
import os

import celery

tls = {"ssl_ca_certs": "ca.pem", "ssl_cert_reqs": "required"}
url = ";".join(f"sentinel://:{os.environ['TOKEN']}@{node}/1" for node in os.environ["NODES"].split(","))
sentinels = {"password": os.environ["TOKEN"], "socket_timeout": 3, "ssl": True, **tls}
options = {"master_name": "drystone", "socket_timeout": 30, "sentinel_kwargs": sentinels}
app = celery.Celery(broker=url, backend=url)
app.conf.update(
    broker_transport_options=options, result_backend_transport_options=options,
    broker_use_ssl=tls, redis_backend_use_ssl=tls,
    redis_socket_timeout=30, task_acks_late=True, worker_deduplicate_successful_tasks=True,
)


@app.task(name="total")
def total(numbers):
    return sum(numbers)


if __name__ == "__main__":
    worker = subprocess.Popen([sys.executable, "-m", "celery", "-A", "celery_job", "worker", "-c", "1"])
    try:
        assert total.delay([1, 2]).get(timeout=90) == 3
        assert total.apply_async([[3, 4]], countdown=0.1).get(timeout=30) == 7
        assert celery.chord([total.s([1, 2]), total.s([3, 4])])(total.s()).get(timeout=30) == 10
        # A result comes before its task has ended, and a worker that is stopped in between logs an error.
        with app.connection_for_write() as broker:
            while broker.default_channel.client.hlen("unacked"):
                time.sleep(0.05)
    finally:
        worker.terminate()
    assert worker.wait() == 0
