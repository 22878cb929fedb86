"""A program that `make python` checks with mypy --strict, which also reports an unused ignore."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass

import drystone


@dataclass
class Receipt:
    order: int

    def dump(self) -> str:
        return str(self.order)

    @classmethod
    def load(cls, data: str | bytes) -> "Receipt":
        return cls(int(data))


async def send(receipt: Receipt, job: drystone.Job) -> None:
    job.check_lease()


def count(number: int, job: drystone.Job) -> None:
    pass


@contextlib.contextmanager
def timed(job: drystone.Job) -> Iterator[None]:
    yield


def use(client: drystone.Client) -> None:
    mails = drystone.Queue(client, "mails")  # It needs no annotation, and takes any value.
    mails.enqueue({"to": "anna"})
    mails.work(count)

    receipts = drystone.Queue(client, "receipts", encode=Receipt.dump, decode=Receipt.load)
    receipts.enqueue(Receipt(17))
    receipts.work(send)
    receipts.enqueue(17)  # type: ignore[arg-type]
    receipts.enqueue(Receipt(17), delay=5)  # type: ignore[arg-type]
    job = drystone.Job(id=1, stack="orders")
    receipts.enqueue_on_ack(job, Receipt(17), first=True)
    receipts.enqueue_on_ack(job, 17)  # type: ignore[arg-type]
    receipts.enqueue_when(["paid"], Receipt(17), unique="17")  # type: ignore[call-arg]
    drystone.Client(wrap=timed)
    receipts.work(count)  # type: ignore[arg-type]
