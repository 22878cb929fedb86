"""Job queues on drystone, a replicated store that loses no acknowledged job.

    client = drystone.Client()
    mails = drystone.Queue(client, "mails")
    mails.enqueue({"to": "anna"})
    mails.work(send)  # calls send(value, job) for each job

The public names are those of __all__. The package logs through logging.getLogger("drystone").
"""

from ._client import Client
from ._enqueued import Enqueued
from ._errors import (
    GiveUp,
    InvalidStepError,
    LeaseLostError,
    NoSuchJobError,
    RefusedError,
    RetryAfter,
    UnknownOutcomeError,
)
from ._history import History, Run
from ._lease import Job
from ._queue import Queue

__all__ = [
    "Client",
    "Enqueued",
    "GiveUp",
    "History",
    "InvalidStepError",
    "Job",
    "LeaseLostError",
    "NoSuchJobError",
    "Queue",
    "RefusedError",
    "RetryAfter",
    "Run",
    "UnknownOutcomeError",
]
