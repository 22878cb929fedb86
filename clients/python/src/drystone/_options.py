"""Checks the options of a job, and converts them for a push."""

import base64
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any

from ._arguments import MAX_DELAY, check_count, check_duration, to_ms

ZERO = timedelta()
MAX_GROUP_CONCURRENCY = 1_000_000
MAX_UNIQUE_BYTES = 256


@dataclass
class JobOptions:
    """The arguments that all kinds of enqueue share. Invalid ones raise an error."""

    delay: timedelta | None = None
    at: datetime | None = None
    unique: str | None = None
    keep: timedelta | None = None
    group: str | None = None
    group_concurrency: int | None = None
    first: bool = False

    def __post_init__(self) -> None:
        self.check_time()
        self.check_name()
        self.check_group()
        if not isinstance(self.first, bool):
            raise TypeError(f"first must be True or False, not {self.first!r}")
        if self.first and self.group is not None:
            raise ValueError("pass either first or group, not both")

    def check_time(self) -> None:
        if self.delay is not None and self.at is not None:
            raise ValueError("pass either delay or at, not both")
        if self.delay is not None:
            check_duration("delay", self.delay)
        if self.at is None:
            return
        if not isinstance(self.at, datetime):
            raise TypeError(f"at must be a datetime.datetime with a time zone, not {self.at!r}")
        if self.at.utcoffset() is None:
            raise ValueError("at needs a time zone, as in datetime(…, tzinfo=timezone.utc)")

    def check_name(self) -> None:
        if self.keep is not None:
            check_duration("keep", self.keep, ZERO)
        if self.unique is None:
            if self.keep is not None:
                raise ValueError("keep needs a name in unique")
            return
        check_unique(self.unique)

    def check_group(self) -> None:
        if self.group_concurrency != 0:  # As over HTTP, 0 sets no bound.
            if check_count("group_concurrency", self.group_concurrency) > MAX_GROUP_CONCURRENCY:
                raise ValueError("group_concurrency must be at most a million")
        if self.group is None:
            if self.group_concurrency:
                raise ValueError("group_concurrency needs a name in group")
            return
        if not isinstance(self.group, str):
            raise TypeError(f"group must be a str, such as str(customer.id), not {self.group!r}")
        if not 1 <= len(self.group.encode()) <= 256:
            raise ValueError("group must have 1 to 256 bytes; use a hash of a longer name")

    def check_for_bulk(self) -> None:
        """Refuse what a node would refuse only after it has taken the earlier jobs of a call."""
        if max(self.delay or ZERO, self.keep or ZERO) > MAX_DELAY:
            raise ValueError("delay and keep must be at most ten years")

    def to_fields(self) -> dict[str, Any]:
        """Return the JSON fields of a push, without the job's unique name."""
        fields: dict[str, Any] = {}
        if self.delay is not None:
            fields["delay_ms"] = to_ms(max(self.delay, ZERO))
        if self.at is not None:
            fields["at"] = self.at.astimezone(timezone.utc).isoformat()
        if self.keep:
            fields["keep_ms"] = to_ms(self.keep)
        if self.group is not None:
            fields["group"] = self.group
        if self.group_concurrency:
            fields["group_concurrency"] = self.group_concurrency
        if self.first:
            fields["end"] = "bottom"
        return fields

    def to_push(self, value: bytes) -> dict[str, Any]:
        """Return all JSON fields of a step that pushes one job."""
        fields = self.to_fields()
        if self.unique is not None:
            fields["unique"] = self.unique
        try:
            return {"value": value.decode(), **fields}
        except UnicodeDecodeError:
            return {"value": base64.b64encode(value).decode(), "encoding": "base64", **fields}

    def to_query(self) -> dict[str, str]:
        """Return the parameters of a push with a raw body, which cannot express first."""
        query = {}
        for name, value in self.to_fields().items():
            if name.endswith("_ms"):
                query[name.removesuffix("_ms")] = f"{value}ms"
            else:
                query[name] = str(value)
        if self.unique is not None:
            query["unique"] = self.unique
        return query


def check_unique(unique: object) -> str:
    if not isinstance(unique, str):
        raise TypeError(f"unique must be a str that names the job, not {unique!r}")
    if not 1 <= len(unique.encode()) <= MAX_UNIQUE_BYTES:
        raise ValueError("unique must have 1 to 256 bytes; use a hash of a longer name")
    return unique
