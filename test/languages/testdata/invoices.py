"""Runs the orders that TestPackageSharesJobsWithGo has enqueued, and enqueues their invoices."""

import dataclasses
import json
from datetime import datetime, timedelta, timezone

import drystone


@dataclasses.dataclass
class Order:
    id: int
    customer: str
    prices: list[float]
    is_paid: bool
    note: str | None


@dataclasses.dataclass
class Invoice:
    order: Order
    total: float
    job: int
    unique: str | None
    due: str


client = drystone.Client()
orders = drystone.Queue(client, "jobs", decode=lambda data: Order(**json.loads(data)))
invoices = drystone.Queue(client, "invoices")


def bill(order: Order, job: drystone.Job) -> None:
    due = datetime(2030, 1, 2, 3, 4, 5, 6000, timezone.utc).isoformat()
    invoice = dataclasses.asdict(Invoice(order, sum(order.prices), job.id, job.unique, due))
    name = f"invoice é/{order.id}"
    first = invoices.enqueue(invoice, unique=name, keep=timedelta(hours=1))
    assert invoices.enqueue(None, unique=name) == drystone.Enqueued(first.job, duplicate=True)
    print(f"{name} is job {first.job}.", flush=True)


orders.work(bill, until_empty=True)
