"""Converts between tasks and jobs.

A job is a JSON object with the fields task (the import path), id, args and kwargs. That is a stored
format: a worker ignores further fields, and must read the jobs of all earlier releases.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from django.tasks import Task, TaskResult, TaskResultStatus
from django.utils.module_loading import import_string

import drystone

FIELD_TYPES = {"task": str, "id": str, "args": list, "kwargs": dict}


def to_job(result: TaskResult) -> dict[str, Any]:
    return {
        "task": result.task.module_path,
        "id": result.id,
        "args": result.args,
        "kwargs": result.kwargs,
    }


def check_job(value: object) -> None:
    """Raise GiveUp unless a value has the format of a job."""
    for name, kind in FIELD_TYPES.items():
        if not isinstance(value, dict) or not isinstance(value.get(name), kind):
            raise drystone.GiveUp(f"the job is not a Django task: it lacks a valid field {name!r}")


def find_task(path: str) -> Task:
    """Return the task that @task has declared at a path.

    It raises ImportError if this release of the project lacks the path, so that the job is retried,
    perhaps by a newer worker. It raises GiveUp if the path names anything but a task.
    """
    parts = path.split(".")
    # Importing a package's __main__ would run its program.
    if len(parts) < 2 or not all(parts) or "__main__" in parts[1:]:
        raise drystone.GiveUp(f"{path!r} is not the path of a task")
    found = import_string(path)
    if not issubclass(type(found), Task):  # isinstance would evaluate a lazy object.
        raise drystone.GiveUp(f"{path!r} is not a task")
    return found


def new_result(
    task: Task, id: str, args: Sequence[Any], kwargs: Mapping[str, Any], **fields: Any
) -> TaskResult:
    """Return the result of a task that is ready, unless fields say otherwise."""
    defaults: dict[str, Any] = {
        "status": TaskResultStatus.READY,
        "enqueued_at": None,
        "started_at": None,
        "last_attempted_at": None,
        "finished_at": None,
        "errors": [],
        "worker_ids": [],
    }
    return TaskResult(
        task=task, id=id, args=args, kwargs=kwargs, backend=task.backend, **defaults | fields
    )
