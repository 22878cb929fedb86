"""The tasks of command_checks.py. Each appends lines to the file "notes"."""

import contextlib
import ctypes
import multiprocessing
import os
import subprocess
import sys
import time
from collections.abc import Iterator

from django.tasks import TaskContext, task

import drystone

RELEASE = "first"  # The tests of --reload edit this line.


def note(*words: object) -> None:
    with open("notes", "a") as notes:
        notes.write(" ".join(map(str, words)) + "\n")


@task(takes_context=True)
def step(context: TaskContext, name: str, next_queue: str | None = None) -> None:
    note("step", name, context.task_result.task.queue_name)
    if next_queue:
        step.using(queue_name=next_queue).enqueue("next")


@contextlib.contextmanager
def wrap(job: drystone.Job) -> Iterator[None]:
    note("step", "before", job.stack)
    yield
    note("step", "after", job.stack)


@task
async def async_step() -> None:
    note("step", "async")


@task
def hold(name: str) -> None:
    """Run until the file "go" exists."""
    note("began", name, os.getpid())
    while not os.path.exists("go"):
        time.sleep(0.02)
    note("ended", name, RELEASE)


@task(takes_context=True)
def hang_once(context: TaskContext) -> None:
    note("attempt", context.attempt)
    if context.attempt == 1:
        ctypes.PyDLL(None).sleep(600)


@task
def start_processes() -> None:
    with multiprocessing.get_context("fork").Pool(1) as pool:
        result = pool.apply(abs, [-7])
    inherited = [name for name in os.environ if "SUPERVISOR" in name]
    note("started", result, len(inherited), sys.flags.optimize)


@task
def leave_orphan() -> None:
    script = "while [ ! -e go ]; do sleep 0.1; done >/dev/null & echo $!"
    note("orphan", int(subprocess.check_output(script, shell=True)))
