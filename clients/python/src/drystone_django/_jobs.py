"""Converts between tasks and jobs.

A job is a JSON object with the fields task (the import path), id, args and kwargs, and optionally
enqueued_at and run_after in ISO 8601. That is a stored format: a worker ignores further fields, and
must read the jobs of all earlier releases.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from django.conf import settings
from django.tasks import Task, TaskResult, TaskResultStatus
from django.utils import timezone
from django.utils.module_loading import import_string

import drystone

FIELD_TYPES = {"task": str, "id": str, "args": list, "kwargs": dict}


def to_job(result: TaskResult) -> dict[str, Any]:
    job = {
        "task": result.task.module_path,
        "id": result.id,
        "args": result.args,
        "kwargs": result.kwargs,
        "enqueued_at": result.enqueued_at.astimezone(UTC).isoformat(),  # It needs no zone data.
    }
    if result.task.run_after is not None:
        job["run_after"] = to_aware(result.task.run_after).isoformat()
    return job


def to_aware(time: datetime) -> datetime:
    """Add the project's zone to a time that has none, as with USE_TZ = False."""
    if timezone.is_aware(time):
        return time
    return time.replace(tzinfo=timezone.get_default_timezone())


def read_time(job: Mapping[str, Any], name: str) -> datetime | None:
    """Return a time of a job that compares with timezone.now(), or None if it has no valid one."""
    try:
        time = to_aware(datetime.fromisoformat(job[name]))
        if settings.USE_TZ:
            return time
        return time.astimezone().replace(tzinfo=None)
    except (KeyError, TypeError, ValueError, OverflowError):
        return None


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
