"""A worker whose jobs raise errors that cannot be formatted. A job's value selects the error."""

import asyncio
from typing import Any, NoReturn

from adapter import Job, client


class NumberError(Exception):
    def __str__(self) -> Any:
        return 404


class RaisingError(Exception):
    def __str__(self) -> NoReturn:
        raise self.args[0]


class RecursiveError(BaseException):
    def __str__(self) -> str:
        return str(self)


class FieldsError(Exception):
    """Since Python 3.11, printing a traceback looks up the attribute __notes__."""

    def __getattr__(self, name: str) -> NoReturn:
        raise KeyError(name)


ERRORS = {
    b"number": NumberError(),
    b"exit": RaisingError(SystemExit(0)),
    b"cancel": RaisingError(asyncio.CancelledError()),
    b"interrupt": RaisingError(KeyboardInterrupt()),
    b"recursion": RecursiveError(),
    b"fields": FieldsError("no mailbox"),
}


def handle(job: Job) -> None:
    if job.value in ERRORS:
        raise ERRORS[job.value]
    print(f"ran {job.value.decode()}.", flush=True)


client.configure(MAX_DELIVERIES=1)
client.work(handle)
