#!/usr/bin/env python3
"""A drystone worker that shows only the protocol. Port it to your language.

    DRYSTONE_ENDPOINTS=http://127.0.0.1:12380,http://127.0.0.1:22380 python3 plain_worker.py mails

It also reads DRYSTONE_TOKEN and DRYSTONE_CA. Python programs use the package in clients/python.
"""

import base64
import collections
import http.client
import itertools
import json
import os
import secrets
import signal
import ssl
import sys
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Callable
from typing import Any

LEASE_SECONDS = 30  # The job of a crashed worker is retried after this time.
POLL_SECONDS = 10  # Each empty poll writes a log entry, and a stop waits for the poll.
MAX_DELIVERIES = 20  # A job that has failed this often becomes a dead letter, unless it is ordered.
# With either header, a node refuses a request whose key a proxy has removed.
REQUIRES_KEY = {
    "Content-Type": "application/json; action=Idempotency-Key",
    "Drystone-Requires": "Idempotency-Key",
}

endpoints = collections.deque(os.environ["DRYSTONE_ENDPOINTS"].split(","))
tls = ssl.create_default_context(cafile=os.environ.get("DRYSTONE_CA") or None)
stopping = False


class LeaseLostError(Exception):
    """The lease has ended, so another worker may be running the job."""


def check_plain_port(endpoint: str) -> None:
    """Raise OSError if the token could cross the network unencrypted to a port with TLS."""
    url = urllib.parse.urlsplit(endpoint)
    if url.scheme == "http" and url.hostname not in ("localhost", "127.0.0.1", "::1"):
        try:
            with urllib.request.urlopen(endpoint + "/livez", timeout=4, context=tls) as response:
                if response.url.startswith("https:"):
                    raise OSError("the endpoint redirects to https://")
        except urllib.error.HTTPError as error:
            if error.code not in (401, 403, 404):  # A proxy may hide the route.
                raise


def post(path: str, body: dict[str, Any], key: str = "") -> Any:
    """Retry a request at one endpoint after another, under the same key, and return its reply."""
    headers = {"Content-Type": "application/json", "Drystone-Timeout": "3s"}
    headers["Drystone-Default-Limit"] = "true"  # An ordered group then never skips a failed job.
    if token := os.environ.get("DRYSTONE_TOKEN"):
        headers["Authorization"] = f"Bearer {token}"
    timeout = body.get("wait_ms", 0) / 1000 + 4  # A node that takes longer hangs.
    began = time.monotonic()
    backoff = 0.05
    while not stopping or time.monotonic() < began + LEASE_SECONDS:
        keyed = {"Idempotency-Key": key, **REQUIRES_KEY} if key else {}
        endpoint = endpoints[0]
        url = endpoint + path
        request = urllib.request.Request(url, json.dumps(body).encode(), headers | keyed)
        try:
            try:
                if token:  # Each request opens a connection, and the node may have restarted.
                    check_plain_port(endpoint)
                with urllib.request.urlopen(request, timeout=timeout, context=tls) as response:
                    return json.load(response)
            except urllib.error.HTTPError as response:
                status, problem = response.code, json.load(response)
            code = problem["code"]
        except (OSError, http.client.HTTPException, ValueError, LookupError, TypeError) as error:
            print(f"no node has replied at {url}: {error!r}", file=sys.stderr)  # A proxy may have.
        else:
            print(f"{url}: {code}: {problem.get('detail')}", file=sys.stderr)
            if code in ("lease_lost", "no_such_stack"):
                raise LeaseLostError
            if code == "table_full":  # The key cannot be stored, but the queue must drain.
                key = ""
            elif status < 500 and status not in (408, 429) and code != "outcome_unknown":
                sys.exit("the worker exits, because a retry would not help")
        endpoints.rotate(-1)
        time.sleep(backoff)
        backoff = min(2 * backoff, 1)
    sys.exit("the worker stops during an outage, so its job returns when the lease expires")


class Lease:
    def __init__(self, stack: str, number: int, reserved_at: float) -> None:
        self.path = "/v1/stacks/" + urllib.parse.quote(stack, safe="")
        self.number = number
        self.renewed_at = reserved_at  # Any attempt may have begun the lease, so the first counts.
        self.finished = threading.Event()

    def check(self) -> None:
        """Raise LeaseLostError if the lease may have ended. Call it between the steps of a job."""
        if time.monotonic() >= self.renewed_at + LEASE_SECONDS:
            raise LeaseLostError

    def renew_if_due(self) -> None:
        """Renew after a third of the lease. A duplicate is harmless, so this needs no key."""
        while (now := time.monotonic()) >= self.renewed_at + LEASE_SECONDS / 3:
            post(self.path + "/extend", {"lease": self.number, "lease_ms": LEASE_SECONDS * 1000})
            self.renewed_at = now

    def keep_alive(self) -> None:
        try:
            while not self.finished.wait(LEASE_SECONDS / 30):
                self.renew_if_due()
        except LeaseLostError:
            self.renewed_at -= LEASE_SECONDS


def work(stack: str, handle: Callable[[bytes, Lease], None]) -> None:
    """Run one job at a time until a stop. A job that raises an exception is retried."""
    slot = secrets.token_hex(13)  # The name has exactly 26 characters, and belongs to this loop.
    keys = (f"slot:{slot}:{number}" for number in itertools.count(1))
    reserve = {"stacks": [stack], "wait_ms": POLL_SECONDS * 1000, "lease_ms": LEASE_SECONDS * 1000,
               "backoff_ms": 1000, "max_backoff_ms": 600_000, "max_deliveries": MAX_DELIVERIES}
    while not stopping:
        reserved_at = time.monotonic()
        for item in post("/v1/reserve", reserve, next(keys))["items"]:
            lease = Lease(stack, item["lease"], reserved_at)
            try:
                lease.renew_if_due()  # A retry can return a lease that has already expired.
                operation, fields = run(item, lease, handle)
                post(f"{lease.path}/{operation}", {"lease": lease.number, **fields}, next(keys))
            except LeaseLostError:
                print(f"lost lease {lease.number}, so its job may run again", file=sys.stderr)


def run(
    item: dict[str, Any], lease: Lease, handle: Callable[[bytes, Lease], None]
) -> tuple[str, dict[str, Any]]:
    """Run a job, and return the operation that ends its lease, with that operation's fields."""
    if stopping:  # The job has arrived during the last poll.
        return "nack", {"count": False}
    is_binary = item.get("encoding") == "base64"
    threading.Thread(target=lease.keep_alive, daemon=True).start()
    try:
        handle(base64.b64decode(item["value"]) if is_binary else item["value"].encode(), lease)
    except Exception as error:
        return "nack", {"error": ascii(error)[:1024]}
    finally:
        lease.finished.set()
    return "ack", {}


def stop(*_: object) -> None:
    """Let the running request and job finish. A cancelled reserve might already have a job."""
    global stopping
    stopping = True
    os.write(2, b"stopping\n")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, stop)
    signal.signal(signal.SIGINT, stop)
    work(sys.argv[1], lambda value, lease: print(value, flush=True))
