"""Runs jobs that are scripts of calls. pipelinescript_test.go describes them, and the arguments."""

import concurrent.futures
import contextlib
import json
import logging
import os
import sys
import time
import traceback
from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import drystone

JOBS_PER_STACK = 3
BACKOFF = timedelta(milliseconds=50)


def note(event: str, job: drystone.Job) -> None:
    os.write(1, f"{event} {json.loads(job.value)['id']} {job.lease}.\n".encode())


@contextlib.contextmanager
def print_run(job: drystone.Job) -> Iterator[None]:
    note("began", job)
    try:
        yield
    finally:
        note("ended", job)


def read_options(call: dict[str, Any]) -> dict[str, Any]:
    options: dict[str, Any] = call.get("options", {})
    for name in ("keep", "delay"):
        if f"{name}_ms" in options:
            options[name] = timedelta(milliseconds=options.pop(f"{name}_ms"))
    return options


def run(call: dict[str, Any], job: drystone.Job, receipt: dict[str, Any]) -> None:
    queue = drystone.Queue(client, call.get("stack", job.stack))
    answer = receipt["answers"].append
    match call["do"]:
        case "enqueue_on_ack":
            queue.enqueue_on_ack(job, call["value"], **read_options(call))
        case "enqueue_when":
            parts = call.get("parts", [])
            answer(queue.enqueue_when(parts, call["value"], **read_options(call)).duplicate)
        case "arrive":
            queue.arrive(job, call["unique"], call["part"])
        case "abandon":
            answer(queue.abandon(call["unique"]))
        case "set_result":
            job.set_result(str(job.lease).ljust(call.get("number", 0)))
        case "result":
            answer(queue.result(call["unique"]).strip())
        case "history":
            history = queue.history(call["unique"])
            runs = [f"{'failed' if r.error else 'ok'} {r.delivery}" for r in history.runs]
            answer([history.state, *history.missing, *runs])
        case "fail_until":
            if job.deliveries < call["number"]:
                raise OSError("not yet")
        case "hold":
            if not os.path.exists(call["path"]):
                note("holds", job)
            while not os.path.exists(call["path"]):
                time.sleep(0.01)
        case "report":
            queue.enqueue_on_ack(job, receipt)
        case unknown:
            raise drystone.GiveUp(f"the call {unknown!r} is unknown")


def handle(script: dict[str, Any], job: drystone.Job) -> None:
    receipt = {"id": script["id"], "lease": job.lease, "language": "python", "answers": []}
    for call in script["calls"]:
        try:
            run(call, job, receipt)
        except drystone.NoSuchJobError:
            receipt["answers"].append(None)


def work(stack: str) -> None:
    try:
        drystone.Queue(client, stack).work(
            handle, lease=lease, history=history, max_deliveries=1000, backoff=BACKOFF,
            max_backoff=BACKOFF,
        )
    except BaseException:
        traceback.print_exc()
        os._exit(1)


logging.basicConfig(format="%(message)s")
lease, history = (timedelta(milliseconds=int(argument)) for argument in sys.argv[1:3])
client = drystone.Client(wrap=print_run)
stacks = JOBS_PER_STACK * sys.argv[3:]
with concurrent.futures.ThreadPoolExecutor(len(stacks)) as threads:
    threads.map(work, stacks)
