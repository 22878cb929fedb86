"""The loop of Queue.work, which reserves one job at a time."""

import base64
import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._arguments import to_ms
from ._cluster import Cluster, Reply, Request, RequestError, stack_path
from ._delivery import Delivery, Options
from ._errors import RefusedError
from ._lease import Job, Lease

POLL_SECONDS = 1.0  # A reserve waits this long for a job, and so a stop waits this long.


@dataclass
class Worker:
    cluster: Cluster
    stack: str
    handle: Callable[[bytes, Job], object]
    options: Options

    def run(self) -> None:
        """Run jobs until the worker stops, or raise RefusedError."""
        poll_seconds = min(POLL_SECONDS, self.options.lease / 4)  # The wait uses up the lease.
        try:
            while not self.options.is_stopping():
                if self.options.until_empty:
                    if self.take_job(wait=0.0):
                        continue
                    if self.options.is_stopping() or self.is_empty():
                        return
                self.take_job(poll_seconds)
        except RequestError as error:
            message = f"the worker of {self.stack!r} ends, because a retry would not help: {error}"
            raise RefusedError(message, error.code) from None

    def take_job(self, wait: float) -> bool:
        """Reserve a job and run it. It returns False if no job has arrived."""
        reply = self.reserve(wait)
        if reply is None or not reply.body["items"]:
            return False
        item = reply.body["items"][0]
        job = Job(
            id=item.get("job", 0),
            stack=self.stack,
            unique=item.get("unique"),
            deliveries=item["deliveries"],
            lease=item["lease"],
        )
        lease = Lease(self.cluster, job, self.options.lease, reply.sent_at)
        if lease.until_renewal() <= 0:  # The reply was slow, so the lease may have ended already.
            lease.renew(self.options.is_stopping)
        if lease.is_lost:
            lease.report_loss("it ended before the job had begun")
        elif self.options.is_stopping():  # The job has arrived during the last poll.
            lease.end("nack", {"count": False}, self.options.is_stopping)
        else:
            delivery = Delivery(lease, self.options)
            delivery.run(functools.partial(self.handle, read_value(item), job))
        return True

    def reserve(self, wait: float) -> Reply | None:
        """Wait briefly for a job.

        A stop does not cancel the request, because the reply may already be on its way. The request
        has no idempotency key: the cluster would store every job in its deduplication table, and a
        retry could return an expired lease. If a reply is lost, its job returns when the lease
        expires, and that delivery counts.
        """
        fields = {
            "stacks": [self.stack],
            "wait_ms": to_ms(wait),
            "lease_ms": to_ms(self.options.lease),
            "max_deliveries": self.options.max_deliveries,
        }
        if self.options.backoff:
            fields["backoff_ms"] = to_ms(self.options.backoff)
            fields["max_backoff_ms"] = to_ms(self.options.max_backoff)
        request = Request("/v1/reserve", fields, wait=wait)
        return self.cluster.send(request, self.options.is_stopping)

    def is_empty(self) -> bool:
        """Report whether the stack has no waiting, reserved or delayed job, and is not paused."""
        request = Request(stack_path(self.stack), method="GET")
        try:
            reply = self.cluster.send(request, self.options.is_stopping)
        except RequestError as error:
            if error.code == "no_such_stack":
                return True
            raise
        if reply is None:
            return False
        return not any(reply.body.get(name) for name in ("size", "reserved", "delayed", "paused"))


def read_value(item: dict[str, Any]) -> bytes:
    value: str = item["value"]
    return base64.b64decode(value) if item.get("encoding") == "base64" else value.encode()
