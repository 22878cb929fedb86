"""The example worker, whose first job opens a pool and fails. The pool must serve the next job."""

import asyncio

import worker

pool: "list[asyncio.Task[None]]" = []


async def handle(job: worker.Job) -> None:
    if not pool:
        pool.append(asyncio.create_task(asyncio.sleep(1000)))
        raise ValueError
    print("the pool is", "closed" if pool[0].done() else "open", flush=True)


# A program's own test may run a handler's result outside of a job.
loop = asyncio.new_event_loop()
worker.run_to_end(loop.create_task(asyncio.sleep(0)))

worker.TASK_SECONDS = 0.1
worker.main(handle)
