"""A program that `make python` checks with mypy --strict, which also reports an unused ignore."""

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


def use(client: drystone.Client) -> None:
    mails = drystone.Queue(client, "mails")  # It needs no annotation, and takes any value.
    mails.enqueue({"to": "anna"})
    mails.work(count)

    receipts = drystone.Queue(client, "receipts", encode=Receipt.dump, decode=Receipt.load)
    receipts.enqueue(Receipt(17))
    receipts.work(send)
    receipts.enqueue(17)  # type: ignore[arg-type]
    receipts.enqueue(Receipt(17), delay=5)  # type: ignore[arg-type]
    receipts.work(count)  # type: ignore[arg-type]
