"""Ends a delivery, in one transaction with its follow-ups, its arrival and its record."""

import contextlib
import dataclasses
import time
from collections.abc import Callable
from typing import Any

from ._cluster import Reply, Request, RequestError
from ._fanin import FanIn, Step, head_key, is_release_duplicate
from ._history import format_record
from ._interrupt import sleep
from ._keys import get_request, put_step
from ._lease import LEASE_ENDED_CODES, Lease
from ._log import log
from ._steps import NO_STEPS, Arrival, Steps

# With these statuses the cluster objects to a step. Any other refusal concerns the whole worker.
STEP_REFUSALS = (400, 403, 404, 409, 413, 422)
SPACE_POLL_SECONDS = 1.0
SPACE_POLLS_PER_LEASE = 6  # Two polls fall between two renewals.
MAX_REASON_CHARACTERS = 1024  # The cluster stores only the first KiB.


class Commit:
    """Sends the ack or the nack of one delivery, and drops the steps that the cluster refuses."""

    def __init__(self, lease: Lease, history_ms: int) -> None:
        self.lease = lease
        self.slot = lease.slot
        self.began = time.time()
        self.record_ms = history_ms  # the TTL of the record, or 0 if the run gets none
        self.operation = "ack"
        self.fields: dict[str, Any] = {}  # of the nack
        self.steps = NO_STEPS
        self.record: tuple[str, str] | None = None  # a key and its value
        self.may_be_applied = False  # An attempt has had an unknown outcome.
        self.reports: list[str] = []  # They become true when the job ends.

    def succeed(self, steps: Steps) -> None:
        """Prepare the ack of a run that has just ended."""
        self.steps = steps
        if self.record_ms:
            self.record = format_record(self.lease.job, self.began, steps.result, None)

    def fail(self, fields: dict[str, Any]) -> None:
        """Prepare the nack of a run that has failed."""
        self.operation = "nack"
        self.fields = fields
        self.steps = NO_STEPS
        if self.record_ms:
            self.record = format_record(self.lease.job, self.began, None, fields["error"])

    def has_steps(self) -> bool:
        return self.record is not None or self.steps.has_dependants()

    def send_with(
        self, reserve: Step, has_default_limit: bool, is_stopping: Callable[[], bool]
    ) -> Reply | None:
        """Try to reserve the next job in the same transaction. After None, call send.

        A refused transaction has no effect, and its reserve may be the cause.
        """

        def is_overdue() -> bool:
            return is_stopping() and not self.lease.remaining()

        def give_up() -> bool:
            return not self.slot.may_be_applied or is_overdue()

        with contextlib.suppress(RequestError):
            request = self.prepare([reserve], is_overdue)
            if request is None:
                return None
            request.has_default_limit = has_default_limit
            if reply := self.write(request, give_up):
                self.log_reports()
                return Reply(reply.body["results"][-1], reply.sent_at)
        return None

    def send(self, is_stopping: Callable[[], bool]) -> None:
        """End the job. It retries like Lease.end, and raises RefusedError as that does."""

        def give_up() -> bool:
            return is_stopping() and not self.lease.remaining()

        self.lease.released.set()
        is_waiting = False
        while self.has_steps():
            try:
                request = self.prepare([], give_up)
                reply = None if request is None else self.write(request, give_up)
            except RequestError as error:
                if error.code in LEASE_ENDED_CODES:
                    self.handle_ended_lease(error, give_up)
                    return
                if error.code != "no_space" or not self.steps.has_dependants():
                    self.drop_refused(error)
                    continue
                if not is_waiting:
                    message = "%s is finished, and keeps its lease until there is space: %s"
                    log.warning(message, self.lease, error)
                is_waiting = True
                if not self.await_space(is_stopping):
                    return
            else:
                result = None if reply is None else reply.body["results"][0]
                if self.lease.confirm(self.operation, result):
                    self.log_reports()
                return
        if self.lease.end(self.operation, self.fields, is_stopping):
            self.log_reports()

    def prepare(self, last: list[Step], give_up: Callable[[], bool]) -> Request | None:
        """Return the transaction, or None if it gives up the read of a fan-in's head."""
        arrival = self.steps.arrival
        if arrival is None:
            return Request("/v1/txn", {"then": self.own_steps() + last})
        request = get_request(head_key(arrival.stack, arrival.unique))
        head = self.slot.cluster.send(request, give_up)
        if head is None:
            return None
        fan_in = decode_waiting(arrival, head.body["value"])
        # A proxy may have removed the header with the TTL.
        ttl_ms = head.body["expires_in_ms"] or 2 * (fan_in.push or {}).get("keep_ms", 0)
        self.record_ms = self.record_ms and max(self.record_ms, ttl_ms)  # for the waiting job
        return Request("/v1/txn", fan_in.arrive(arrival.part, ttl_ms, self.own_steps(), last))

    def own_steps(self) -> list[Step]:
        job = self.lease.job
        end = {"do": self.operation, "stack": job.stack, "lease": job.lease, **self.fields}
        return [end, *self.steps.pushes, *self.record_steps()]

    def record_steps(self) -> list[Step]:
        return [] if self.record is None else [put_step(*self.record, self.record_ms)]

    def write(self, request: Request, give_up: Callable[[], bool]) -> Reply | None:
        """Send a transaction in the slot. With steps, it raises no_space instead of retrying."""

        def lacks_space() -> bool:
            error = self.slot.last_error
            return error is not None and error.code == "no_space" and self.has_steps()

        try:
            reply = self.slot.send(request, lambda: lacks_space() or give_up())
        finally:
            self.may_be_applied |= self.slot.may_be_applied
        if reply is None and self.slot.last_error and lacks_space():
            raise self.slot.last_error
        if reply and self.steps.arrival and is_release_duplicate(reply.body):
            self.reports.append(
                f"is done, and {self.steps.arrival} was the last one, but that job was not added, "
                "because another job has that name"
            )
        return reply

    def drop_refused(self, error: RequestError) -> None:
        """Remove what the cluster has refused, or raise RefusedError if no step is the cause."""
        is_about_step = error.status in STEP_REFUSALS and error.code != "tls_required"
        if not is_about_step and error.code != "no_space":
            raise self.lease.refusal(self.operation, error) from None
        if self.steps.arrival is not None and error.code == "no_such_key":
            self.reports.append(
                f"is done, but {self.steps.arrival} is ignored, because nothing waits for it: the "
                "part has arrived before, or the wait has ended or not begun"
            )
            self.steps = dataclasses.replace(self.steps, arrival=None)
        elif self.steps.has_dependants():
            reason = f"the job succeeded, but the cluster refused what was to follow it: {error}"
            reason = reason[:MAX_REASON_CHARACTERS]
            if self.lease.job._is_never_skipped():
                self.reports = [f"will be retried, while its group waits: {reason!r}"]
                self.fail({"error": reason})
            else:  # A retry would repeat the job's effect, and fail again.
                self.reports = [f"becomes a dead letter: {reason!r}"]
                self.fail({"error": reason, "dead": True})
        else:
            self.reports.append(f"has ended, but its run is not recorded: {error}")
            self.record = None

    def await_space(self, is_stopping: Callable[[], bool]) -> bool:
        """Keep the lease until the next attempt is due. It returns False if the job has ended."""
        lease = self.lease
        if is_stopping():
            log.warning("%s will run again, because its worker stops before there is space", lease)
            lease.end("nack", {"count": False}, is_stopping)
            return False
        if lease.until_renewal() <= 0:
            lease.renew(is_stopping)
        if lease.is_lost:
            lease.report_loss("it ended before there was space for what is to follow the job")
            return False
        sleep(min(lease.seconds / SPACE_POLLS_PER_LEASE, SPACE_POLL_SECONDS), is_stopping)
        return True

    def handle_ended_lease(self, error: RequestError, give_up: Callable[[], bool]) -> None:
        """Report the loss. If the job has acknowledged itself, write its record alone."""
        if not error.is_acknowledged or self.operation != "ack":
            self.lease.report_loss(str(error))
            return
        if self.steps.has_dependants() and self.may_be_applied:
            log.warning(
                "%s is acknowledged, but the reply was lost; its follow-ups and its part are "
                "written, unless the job has acknowledged itself",
                self.lease,
            )
        elif self.steps.has_dependants():
            log.error(
                "%s has acknowledged itself, so its follow-ups and its part were not written; "
                "enqueue them by hand, and leave the ack to the worker",
                self.lease,
            )
        if self.record is None:
            return
        try:
            reply = self.write(Request("/v1/txn", {"then": self.record_steps()}), give_up)
        except RequestError as refusal:
            log.warning("%s has ended, but its run is not recorded: %s", self.lease, refusal)
        else:
            if reply is None:
                log.warning("%s has ended, but no node confirmed its record", self.lease)

    def log_reports(self) -> None:
        write = log.error if self.fields.get("dead") else log.warning
        for report in self.reports:
            write("%s %s", self.lease, report)


def decode_waiting(arrival: Arrival, data: bytes) -> FanIn:
    """Return the head of a fan-in, or raise the error that a node would give an arrival."""
    try:
        fan_in = FanIn.decode(arrival.stack, arrival.unique, data)
    except ValueError as error:
        raise RequestError(str(error), "not_applied", False, status=400) from None
    if fan_in.push is None:
        raise RequestError("the wait has ended", "not_applied", False, "no_such_key", status=404)
    return fan_in
