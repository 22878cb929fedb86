# Times RQ's enqueue_many. The arguments are the address and the number of jobs.
import sys
import time

import redis
import rq

queue, count = rq.Queue(connection=redis.from_url("redis://" + sys.argv[1])), int(sys.argv[2])
jobs = [queue.prepare_data("mail.send", (i, "x" * 100)) for i in range(count)]
began = time.monotonic()
queue.enqueue_many(jobs)
print("seconds:", time.monotonic() - began)
assert queue.count == count
