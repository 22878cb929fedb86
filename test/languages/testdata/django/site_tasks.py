"""The tasks of the project under load. Each records its number in PostgreSQL."""

import os

from asgiref.sync import sync_to_async
from django.db import connection
from django.tasks import task


def record(number: int) -> None:
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO runs SELECT %s, pg_sleep(0.002)::text", [number])


@task(queue_name="jobs")
def plain(number: int) -> None:
    record(number)


@task(queue_name="jobs")
async def asynchronous(number: int) -> None:
    await sync_to_async(record)(number)


@task(queue_name="jobs")
def slow_query(number: int) -> None:
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_sleep(600)")


if os.environ.get("TEST_RELEASE") == "new":

    @task(queue_name="jobs")
    def added(number: int) -> None:
        record(number)
