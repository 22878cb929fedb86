"""Checks and converts the durations, counts and values that callers pass."""

import json
import math
from datetime import timedelta

MAX_DELAY = timedelta(days=3653)  # the longest delay that the cluster accepts


def check_duration(name: str, value: object, minimum: timedelta = timedelta.min) -> timedelta:
    """Return the argument called name, or raise TypeError or ValueError."""
    if not isinstance(value, timedelta):
        raise TypeError(
            f"{name} must be a datetime.timedelta, such as timedelta(seconds=30), not {value!r}"
        )
    if value < minimum:
        raise ValueError(f"{name} must be at least {minimum.total_seconds():g} s, not {value!r}")
    return value


def check_count(name: str, value: object) -> int:
    """Return a limit as the cluster expects it, with 0 for None, or raise an error."""
    if value is None:
        return 0
    if isinstance(value, bool) or not isinstance(value, int):
        raise TypeError(f"{name} must be an int or None, not {value!r}")
    if value < 1:
        raise ValueError(f"{name} must be at least 1, or None for no limit, not {value}")
    return value


def encode_json(
    value: object, advice: str = "For such values, pass encode and decode to Queue"
) -> str:
    try:
        # NaN is not JSON, so a worker in another language could not read it.
        return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    except TypeError as error:
        raise TypeError(f"{error}. {advice}.") from None


def to_ms(duration: timedelta | float) -> int:
    """Convert a timedelta, or seconds, to milliseconds. It rounds up, so that no job is early."""
    if not isinstance(duration, timedelta):
        duration = timedelta(seconds=duration)
    return math.ceil(duration / timedelta(milliseconds=1))
