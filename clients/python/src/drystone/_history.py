"""The history of a job with a unique name, which is a key in JSON for each recorded run.

    STACK.runs/NAME@done   the last success
    STACK.runs/NAME@LEASE  a failure; after MAX_RECORDED_FAILURES deliveries, LEASE is 0
"""

import json
import os
import re
import time
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any

from ._arguments import encode_json
from ._cluster import name_worker
from ._errors import NoSuchJobError
from ._fanin import find_waiting
from ._keys import MAX_NAME_BYTES, Reader
from ._lease import Job
from ._options import MAX_UNIQUE_BYTES
from ._parallel import map_in_parallel

MAX_RECORDED_FAILURES = 20
MAX_ERROR_BYTES = 1024
# At the quota, the store charges a smaller value to the part of its reserve that locks need.
MIN_FAILURE_BYTES = 129
MAX_LEASE_DIGITS = 20
MAX_STACK_BYTES = MAX_NAME_BYTES - len(".runs/@") - MAX_UNIQUE_BYTES - MAX_LEASE_DIGITS
SUFFIX = re.compile("done|[0-9]+")  # Any other belongs to a longer name that contains an @.


@dataclass(frozen=True, kw_only=True)
class Run:
    """The record of one delivery. Its times are by the clock of its worker."""

    job: int
    """The job's ID."""
    delivery: int
    """The number of the delivery, from 1."""
    worker: str
    """The worker's label, usually HOST:PID."""
    began: datetime
    ended: datetime
    result: Any = None
    """The JSON value that a successful run has set, or None."""
    error: str | None = None
    """Why the run has failed, in at most 1 KiB. It is None for a success."""


@dataclass(frozen=True)
class History:
    """The result of Queue.history."""

    state: str
    """One of pending (it waits for parts), waiting, delayed, reserved, done, dead and removed."""
    missing: list[str]
    """The parts that have not arrived, sorted."""
    runs: list[Run]
    """The recorded runs, oldest first. A run whose lease has expired has no record."""


def runs_prefix(stack: str, unique: str | None) -> str:
    return f"{stack}.runs/{unique}@"


def format_record(job: Job, began: float, result: str | None, error: str | None) -> tuple[str, str]:
    """Return the key and the value for a run that ends now. result is JSON."""
    fields = {
        "job": job.id,
        "delivery": job.deliveries,
        "worker": name_worker(os.getpid()),
        "began": format_time(began),
        "ended": format_time(time.time()),
    }
    prefix = runs_prefix(job.stack, job.unique)
    if error is not None:
        fields["error"] = error.encode()[:MAX_ERROR_BYTES].decode(errors="ignore")
        lease = job.lease if job.deliveries <= MAX_RECORDED_FAILURES else 0
        return f"{prefix}{lease}", encode_json(fields).ljust(MIN_FAILURE_BYTES)
    record = encode_json(fields)
    if result is not None:
        record = f'{record.removesuffix("}")},"result":{result}}}'
    return prefix + "done", record


def format_time(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def parse_time(text: str) -> datetime:
    """Parse RFC 3339. Python 3.10 accepts neither a Z, nor a fraction of any length."""
    text = re.sub(r"\.[0-9]+", lambda fraction: fraction[0].ljust(7, "0")[:7], text)
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def read_run(reader: Reader, key: str) -> Run | None:
    data = reader.get(key)
    if data is None:
        return None
    try:
        record = json.loads(data)
        return Run(
            job=record["job"],
            delivery=record["delivery"],
            worker=record["worker"],
            began=parse_time(record["began"]),
            ended=parse_time(record["ended"]),
            result=record.get("result"),
            error=record.get("error") or None,
        )
    except (ValueError, TypeError, KeyError) as error:
        raise ValueError(f"the key {key!r} is not the record of a run: {error!r}") from None


def may_have_runs(stack: str) -> bool:
    return len(stack.encode()) <= MAX_STACK_BYTES


def read_result(reader: Reader, stack: str, unique: str) -> Any:
    run = read_run(reader, runs_prefix(stack, unique) + "done") if may_have_runs(stack) else None
    if run is None:
        raise NoSuchJobError(
            f"no success of {unique!r} is recorded in {stack!r}: the job has not succeeded, its "
            "worker keeps no history, or the record has expired"
        )
    return run.result


def read_runs(reader: Reader, stack: str, unique: str) -> list[Run]:
    """Return the runs in the order of their commits, because the workers' clocks may differ."""
    prefix = runs_prefix(stack, unique)
    revisions = reader.list_suffixes(prefix) if may_have_runs(stack) else {}
    suffixes = sorted(filter(SUFFIX.fullmatch, revisions), key=revisions.__getitem__)
    runs = map_in_parallel(lambda suffix: read_run(reader, prefix + suffix), suffixes)
    return [run for run in runs if run]


def read_history(reader: Reader, stack: str, unique: str) -> History:
    """Read in the order in which a job advances, so that it cannot slip between two reads."""
    fan_in = find_waiting(reader, stack, unique)
    missing = reader.list_suffixes(fan_in.marker("")) if fan_in else {}
    if fan_in and missing and reader.get(fan_in.counter) is not None:
        state: str | None = "pending"
    else:
        state = reader.find_state(stack, unique)
    if state is None and fan_in and reader.find_state(fan_in.dead_letters, fan_in.alarm):
        state = "dead"
    runs = read_runs(reader, stack, unique)
    # IDs and revisions rise together, so a job that is newer than the wait is its dead letter.
    if state is None and runs and runs[-1].job > max(missing.values(), default=0):
        state = "removed" if runs[-1].error else "done"
    if state is None and fan_in:
        state = "removed"
    if state is None:
        raise NoSuchJobError(
            f"{stack!r} has no job named {unique!r}; without keep or history, a finished job "
            "leaves no trace"
        )
    return History(state, list(missing), runs)
