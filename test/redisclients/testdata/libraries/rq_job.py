from connection import connection

import rq

queue = rq.Queue(connection=connection)
worker = rq.Worker([queue], connection=connection)

job = queue.enqueue("math.factorial", 5, retry=rq.Retry(max=3))
worker.work(burst=True)
assert job.return_value() == 120
