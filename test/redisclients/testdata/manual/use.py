# Uses the manual's snippets, which TestManualPython writes into the modules manual_*.py.
import subprocess
import sys
import time

import celery
import redis
import rq

import manual_celery
import manual_lock
import manual_rq
import manual_tables

print("redis-py", redis.__version__, "RQ", rq.VERSION, "Celery", celery.__version__)

assert manual_tables.direct.incr("tables") == 1
assert manual_tables.failover.incr("tables") == 2
for client in manual_tables.direct, manual_tables.failover:
    assert client.connection_pool.connection_kwargs["socket_timeout"] > 20  # --resp-wait

assert manual_lock.held == [True] and not manual_lock.lock.locked()

manual_rq.worker.work(burst=True, logging_level="WARNING")
assert manual_rq.job.return_value() == 120

worker = subprocess.Popen([sys.executable, "-m", "celery", "-q", "-A", "manual_celery", "worker", "-c", "1"])
try:
    assert manual_celery.app.send_task("celery.accumulate", [1, 2]).get(timeout=90) == [1, 2]
    # A result comes before its task has ended. A worker that is stopped in between can hang forever.
    with manual_celery.app.connection_for_write() as broker:
        while broker.default_channel.client.hlen("unacked"):
            time.sleep(0.05)
finally:
    worker.terminate()
    worker.wait()
