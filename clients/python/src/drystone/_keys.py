"""Reads and writes the keys in which fan-ins and histories are stored."""

import base64
import urllib.parse
from dataclasses import dataclass
from typing import Any

from ._cluster import Cluster, Request, stack_path
from ._errors import RefusedError

MAX_NAME_BYTES = 512
PAGE_KEYS = 1000


def get_request(key: str) -> Request:
    return Request("/v1/kv/" + urllib.parse.quote(key, safe=""), method="GET", reads_key=True)


def put_step(key: str, value: str, ttl_ms: int) -> dict[str, Any]:
    return {"do": "put", "key": key, "value": value, "ttl": f"{max(ttl_ms, 1)}ms"}


@dataclass
class Reader:
    """Makes the reads of one call. They need only the role read, and raise RefusedError."""

    cluster: Cluster
    consequence: str  # begins the message of an error
    retry_seconds: float

    def read(self, request: Request, absent_code: str = "") -> dict[str, Any]:
        """Return the reply, which is empty after an error with absent_code."""
        try:
            return self.cluster.read(request, self.consequence, self.retry_seconds).body
        except RefusedError as error:
            if error.code == absent_code:
                return {}
            raise

    def get(self, key: str) -> bytes | None:
        return self.read(get_request(key), "no_such_key").get("value")

    def find_state(self, stack: str, unique: str) -> str | None:
        """Return the state of the job with a unique name, or None if there is no such job."""
        request = Request(stack_path(stack, "job"), query={"unique": unique}, method="GET")
        return self.read(request, "no_such_job").get("state")

    def list_suffixes(self, prefix: str) -> dict[str, int]:
        """Return the rest of each key that begins with prefix, in order, with its revision."""
        revisions = {}
        query = {"prefix": prefix, "limit": str(PAGE_KEYS)}
        while True:
            page = self.read(Request("/v1/kv", query=query, method="GET"))
            for key in page["keys"]:
                if "encoding" not in key:  # No client writes a name that is not UTF-8.
                    revisions[key["key"].removeprefix(prefix)] = int(key["revision"][1:])
            if not page["next"]:
                return revisions
            query["after"] = read_next(page)


def read_next(page: dict[str, Any]) -> Any:
    return base64.b64decode(page["next"]) if page.get("encoding") == "base64" else page["next"]
