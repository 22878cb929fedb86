"""The tasks of a pool of workers. Each ends by recording its run in PostgreSQL."""

import os
import subprocess
import time

from django.db import connection
from django.tasks import task

PID = os.readlink("/proc/self")  # Within a PID namespace too, this is the ID that the test sees.


def record(number: int) -> None:
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO runs VALUES (%s, %s)", [number, PID])


@task
def plain(number: int) -> None:
    time.sleep(0.01)
    record(number)


@task
def hold(number: int, folder: str) -> None:
    """Link the worker's ID in the folder to the number, and wait while that link exists."""
    path = os.path.join(folder, PID)
    try:
        os.symlink(str(number), path)
    except FileNotFoundError:  # This is a later delivery, and the test has removed the folder.
        pass
    while os.path.islink(path):
        time.sleep(0.05)
    record(number)


@task
def leave_orphan(number: int) -> None:
    subprocess.run("sleep 3600 &", shell=True, check=True)
    record(number)


if os.environ["TEST_RELEASE"] == "new":

    @task
    def added(number: int) -> None:
        record(number)
