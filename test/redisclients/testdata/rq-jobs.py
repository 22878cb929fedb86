# Enqueues jobs at the first node in its arguments, and runs RQ's worker at the second.
import subprocess
import sys
from datetime import timedelta

import redis
import rq

producer, worker = (f"redis://{address}/2" for address in sys.argv[1:])
queue = rq.Queue(connection=redis.from_url(producer))
first = queue.enqueue("math.factorial", 5)
dependent = queue.enqueue("math.factorial", 3, depends_on=first)
failing = queue.enqueue("math.sqrt", -1, retry=rq.Retry(max=1))
scheduled = queue.enqueue_in(timedelta(seconds=-1), "math.factorial", 4)

subprocess.run(["/usr/bin/rq", "worker", "--burst", "--with-scheduler", "--url", worker], check=True, timeout=120)

assert [job.return_value() for job in (first, dependent, scheduled)] == [120, 6, 24]
assert queue.failed_job_registry.get_job_ids() == [failing.id]
assert "math domain error" in failing.latest_result().exc_string
assert (len(queue), len(queue.finished_job_registry)) == (0, 3)
