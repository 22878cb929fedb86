"""The result of an enqueue."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Enqueued:
    """The result of Queue.enqueue, or of one job of Queue.enqueue_many."""

    job: int | None
    """The job's ID, or for a duplicate the ID of the job that has the name.

    It is None for a job without a name that is due at once.
    """
    duplicate: bool
    """The unique name was taken, so nothing was added. The first value and time stay."""
