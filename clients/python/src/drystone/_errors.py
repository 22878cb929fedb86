"""The exceptions that the package raises, and those that a handler may raise."""

from datetime import timedelta

from ._arguments import check_duration
from ._enqueued import Enqueued


class RefusedError(Exception):
    """This call has had no effect, and never will, apart from the jobs in confirmed.

    code is the cluster's error code, such as "value_too_large" or "unauthenticated". It is None if
    no node has replied. confirmed has the results of the leading jobs that enqueue_many has added.
    """

    def __init__(self, message: str, code: str | None = None) -> None:
        super().__init__(message)
        self.code = code
        self.confirmed: list[Enqueued] = []


class UnknownOutcomeError(Exception):
    """This call may have taken effect, or may still do so.

    Repeat an enqueue with the same arguments and key=error.key, and the job is enqueued once. The
    cluster stores the key for 10 minutes, unless its setting request-retention was changed.

    After enqueue_many, confirmed has the results of the leading jobs that are enqueued. The next
    unconfirmed jobs are all enqueued if `drystone request --fence KEY` reports that their request
    was applied without an error, and otherwise none is.
    """

    def __init__(self, message: str, key: str) -> None:
        super().__init__(message, key)  # pickle passes these arguments to the constructor
        self.key = key
        self.confirmed: list[Enqueued] = []
        self.unconfirmed = 1

    def __str__(self) -> str:
        return str(self.args[0])


class LeaseLostError(Exception):
    """The job's lease may have ended, so another worker may be running the job."""


class GiveUp(Exception):
    """Raise this in a handler to make the job a dead letter at once. The message is stored."""


class InvalidStepError(GiveUp, ValueError):
    """enqueue_on_ack, arrive or set_result has refused its arguments, and has had no effect.

    If the handler does not catch it, the job becomes a dead letter at once, because a retry would
    repeat the job's effect and fail again. So make these calls before the effect where you can.
    An ordered job without a limit of deliveries is retried all the same.
    """


class NoSuchJobError(LookupError):
    """The cluster has no record of a job with this unique name, or of its success."""


class RetryAfter(Exception):
    """Raise this in a handler to retry the job after delay, instead of after its backoff.

    The delay is kept between 1 ms and ten years. The delivery counts towards max_deliveries, and
    reason is stored with the job.
    """

    def __init__(self, delay: timedelta, reason: str = "") -> None:
        super().__init__(delay, reason)  # pickle passes these arguments to the constructor
        self.delay = check_duration("delay", delay)

    def __str__(self) -> str:
        return str(self.args[1]) or f"the handler asked for a retry after {self.delay}"
