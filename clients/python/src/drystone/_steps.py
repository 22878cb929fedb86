"""Collects what a running job wants written in the transaction of its ack."""

import contextlib
import dataclasses
import os
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from ._arguments import encode_json
from ._errors import InvalidStepError

MAX_FOLLOW_UPS = 100  # With the ack, a record and an arrival, they fit into one transaction.
MAX_RESULT_BYTES = 64 << 10


@dataclass(frozen=True)
class Arrival:
    """A part for the job that has a unique name in a stack."""

    stack: str
    unique: str
    part: str

    def __str__(self) -> str:
        return f"the part {self.part!r} for {self.unique!r} of {self.stack!r}"


@dataclass(frozen=True)
class Steps:
    pushes: tuple[dict[str, Any], ...] = ()
    arrival: Arrival | None = None
    result: str | None = None  # as JSON

    def has_dependants(self) -> bool:
        """Report whether other jobs need these steps, so that the job must not end without them."""
        return bool(self.pushes) or self.arrival is not None


NO_STEPS = Steps()


class Staging:
    """Has the steps of one delivery. Any thread of the job may add to them."""

    def __init__(self, is_recorded: bool, pid: int | None) -> None:
        self.is_recorded = is_recorded  # The job has a name, and its worker keeps a history.
        self.pid = pid  # the worker's process, or None for a copy that no worker reads
        self.lock = threading.Lock()
        self.steps = NO_STEPS
        self.is_sealed = False

    def __reduce__(self) -> tuple[type["Staging"], tuple[bool, None]]:
        """Let a job pass to another process, where it refuses the steps that would be lost."""
        return Staging, (self.is_recorded, None)

    @contextlib.contextmanager
    def changing(self) -> Iterator[None]:
        if self.pid != os.getpid():
            raise ValueError("this is a copy of the job; make the call in the worker's process")
        with self.lock:
            if self.is_sealed:
                raise ValueError("the job's handler has already ended")
            yield

    def add_push(self, push: dict[str, Any]) -> None:
        with self.changing():
            if len(self.steps.pushes) == MAX_FOLLOW_UPS:
                raise ValueError(
                    f"a job can enqueue at most {MAX_FOLLOW_UPS} jobs with its ack; for more, call "
                    "enqueue_many with unique and keep"
                )
            self.steps = dataclasses.replace(self.steps, pushes=(*self.steps.pushes, push))

    def add_arrival(self, arrival: Arrival) -> None:
        with self.changing():
            if self.steps.arrival is not None:
                raise ValueError("a job can bring only one part; enqueue a job for each other part")
            self.steps = dataclasses.replace(self.steps, arrival=arrival)

    def set_result(self, value: object) -> None:
        if not self.is_recorded:
            raise ValueError("a result needs work(history=…), and a job with a unique name")
        result = encode_json(value, advice="Convert the result to a dict, a list or a str")
        size = len(result.encode())
        if size > MAX_RESULT_BYTES:
            raise ValueError(
                f"the result has {size} bytes, and the limit is {MAX_RESULT_BYTES}; store the data "
                "elsewhere, and return a reference"
            )
        with self.changing():
            self.steps = dataclasses.replace(self.steps, result=result)

    def restore(self, steps: Steps) -> None:
        """Discard all that was added since self.steps had this value."""
        with self.lock:
            self.steps = steps

    def seal(self) -> Steps:
        """Return the steps, and refuse further ones."""
        with self.lock:
            self.is_sealed = True
            return self.steps


@contextlib.contextmanager
def refusing_step(call: str) -> Iterator[None]:
    """Turn an error of a call into InvalidStepError, because a retry of the job would repeat it."""
    try:
        yield
    except Exception as error:
        raise InvalidStepError(f"{call} has had no effect: {error}") from error
