"""The package with the settings of a test, as `client`.

TEST_SETTINGS may hold a JSON object of settings, such as LEASE_SECONDS; see Package.configure.
"""

import json
import logging
import os
import sys
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

import drystone
from drystone import _cluster, _lease, _worker


@dataclass
class Job:
    value: bytes
    deliveries: int
    check_lease: Callable[[], None]


class Package:
    RefusedError = drystone.RefusedError
    UnknownOutcomeError = drystone.UnknownOutcomeError

    def __init__(self) -> None:
        self.options: dict[str, Any] = {}  # the arguments of work
        self.push_options: dict[str, Any] = {}  # the arguments of enqueue
        self.client = drystone.Client()

    def configure(self, **settings: float) -> None:
        for name, value in settings.items():
            if name == "MAX_DELIVERIES":
                self.options["max_deliveries"] = value
            elif name == "LEASE_SECONDS":
                self.options["lease"] = timedelta(seconds=value)
            elif name == "BACKOFF_SECONDS":
                self.options["backoff"] = timedelta(seconds=value)
            elif name == "RENEWAL_SECONDS":
                replace(_lease, "RENEWALS_PER_LEASE", settings["LEASE_SECONDS"] / value)
            elif name == "POLL_SECONDS":
                replace(_worker, name, value)
            elif name == "TIMEOUT_SECONDS":
                replace(_cluster, name, value)
                replace(_worker, "STOP_SECONDS", value)
                replace(_worker, "STOP_TIMEOUT_SECONDS", value)
            elif name == "PUSH_SECONDS":
                self.push_options["retry_for"] = timedelta(seconds=value)
            else:
                replace(_cluster, name, value)

    def reconnect(self) -> None:
        self.client = drystone.Client()

    def push(self, stack: str, value: bytes | str, key: str | None = None) -> None:
        data = value.encode() if isinstance(value, str) else value
        drystone.Queue(self.client, stack, encode=bytes).enqueue(data, key=key, **self.push_options)

    def work(self, handler: Callable[[Job], object]) -> None:
        logging.basicConfig(format="%(asctime)s %(message)s")
        drystone.Queue(self.client, sys.argv[1], decode=bytes).work(
            lambda value, job: handler(Job(value, job.deliveries, job.check_lease)), **self.options
        )


def replace(module: object, name: str, value: float) -> None:
    assert hasattr(module, name), name
    setattr(module, name, value)


client = Package()
client.configure(**json.loads(os.environ.get("TEST_SETTINGS", "{}")))
