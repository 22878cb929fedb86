"""A fan-in is a job that waits outside its stack until all its parts have arrived.

All clients store it in the same way:

    STACK.when/NAME          the head, in JSON; it lasts for twice keep
    STACK.when/NAME/ID       the number of missing parts; it lasts for keep
    STACK.when/NAME/ID/PART  a marker for each missing part; it lasts for twice keep

It also has an alarm: a copy of the job that is delayed for keep in STACK.dead. The last arrival
cancels the alarm. So a fan-in that never completes becomes a dead letter, and its keys expire,
without the help of any client.
"""

import hashlib
import json
import secrets
import string
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from ._arguments import MAX_DELAY, encode_json
from ._cluster import Cluster, Request, new_key
from ._keys import MAX_NAME_BYTES, Reader, put_step
from ._options import MAX_UNIQUE_BYTES, JobOptions
from ._parallel import map_in_parallel

MAX_PARTS = 100_000
MAX_STEPS = 128  # a node's limit on each branch of a transaction
ID_CHARACTERS = 16
ALARM_SUFFIX_CHARACTERS = 8

# A head is data that others can write, so it must not choose the step's operation or stack.
ALARM_FIELDS = ("value", "encoding", "group", "group_concurrency")
PUSH_FIELDS = (*ALARM_FIELDS, "delay_ms", "at", "unique", "keep_ms", "end")

Step = dict[str, Any]


def head_key(stack: str, unique: str) -> str:
    return f"{stack}.when/{unique}"


@dataclass
class FanIn:
    """The head of a fan-in."""

    stack: str
    unique: str
    id: str  # separates this fan-in from an earlier one of the same name
    parts: int
    push: dict[str, Any] | None  # None once the job is enqueued
    alarm: str  # the unique name of the alarm

    @classmethod
    def decode(cls, stack: str, unique: str, data: bytes) -> "FanIn":
        """Return the head that a key holds, or raise ValueError."""
        try:
            head = json.loads(data)
            push = head.get("push")
            if push is not None:
                push = {name: value for name, value in push.items() if name in PUSH_FIELDS}
            fan_in = cls(stack, unique, head["id"], head["parts"], push, head.get("alarm", unique))
            if isinstance(fan_in.id, str) and isinstance(fan_in.alarm, str):
                return fan_in
        except (ValueError, AttributeError, KeyError, RecursionError):
            pass
        raise ValueError(
            f"the key {head_key(stack, unique)!r} is not the head of a fan-in; delete that key, or "
            "choose another name"
        )

    @property
    def head(self) -> str:
        return head_key(self.stack, self.unique)

    @property
    def counter(self) -> str:
        return f"{self.head}/{self.id}"

    @property
    def dead_letters(self) -> str:
        return self.stack + ".dead"

    def marker(self, part: str) -> str:
        return f"{self.counter}/{part}"

    def end_steps(self) -> list[Step]:
        """Return the steps that delete the counter and the alarm."""
        return [
            {"do": "delete", "key": self.counter},
            {"do": "create", "stack": self.dead_letters},  # An operator may have deleted it.
            {"do": "cancel", "stack": self.dead_letters, "unique": self.alarm},
        ]

    def arrive(self, part: str, ttl_ms: int, first: list[Step], last: list[Step]) -> dict[str, Any]:
        """Return the transaction that brings a part, with other steps before and after it.

        It fails with no_such_key if the part has already arrived, or the wait has ended since the
        head was read. ttl_ms is the time that the head has left.
        """
        assert self.push is not None
        first = [*first, {"do": "delete", "key": self.marker(part)}]
        release = [
            *self.end_steps(),
            {"do": "push", "stack": self.stack, **self.push},
            put_step(self.head, json.dumps({"id": self.id, "parts": self.parts}), ttl_ms),
        ]
        # Without the get, the incr would recreate an expired counter, and without a TTL.
        count: list[Step] = [
            {"do": "get", "key": self.counter},
            {"do": "incr", "key": self.counter, "by": -1},
        ]
        is_last = {"key": self.counter, "value": "1"}
        return {"if": [is_last], "then": first + release + last, "else": first + count + last}


def is_release_duplicate(reply: dict[str, Any]) -> bool:
    """Report whether a transaction of FanIn.arrive has completed its fan-in, but added no job."""
    results = reply["results"] if reply["succeeded"] else []
    # The results of the cancel of the alarm and of the push are adjacent.
    pushes = (push for cancel, push in zip(results, results[1:]) if "cancelled" in cancel)
    return any(push.get("duplicate") for push in pushes)


def check_part(stack: str, unique: str, part: object) -> str:
    """Return a part whose marker has a valid name, or raise TypeError or ValueError."""
    if not isinstance(part, str):
        raise TypeError(f"a part must be a str, such as str(row.id), not {part!r}")
    room = MAX_NAME_BYTES - len(head_key(stack, unique).encode()) - len("//") - ID_CHARACTERS
    if room < 1:
        raise ValueError("the names of the queue and the job leave no room for a part; shorten one")
    if not 1 <= len(part.encode()) <= room:
        raise ValueError(
            f"with this queue and name, a part must have 1 to {room} bytes, unlike {part[:60]!r}"
        )
    return part


def check_wait(stack: str, options: JobOptions, parts: Iterable[str]) -> list[str]:
    """Return the parts of a new fan-in in order, or raise TypeError or ValueError."""
    if options.unique is None or not options.keep or options.keep > MAX_DELAY / 2:
        raise ValueError(
            "enqueue_when needs unique, and a keep above zero and of at most five years, which is "
            "how long the job waits for its parts"
        )
    if isinstance(parts, (str, bytes)):  # Each character would become a part.
        raise TypeError(f"parts must be a list of names, not one {type(parts).__name__}")
    checked: set[str] = set()
    for part in parts:
        if check_part(stack, options.unique, part) in checked:
            raise ValueError(f"the part {part[:60]!r} is listed twice")
        if len(checked) == MAX_PARTS:
            raise ValueError(f"a job can wait for at most {MAX_PARTS} parts")
        checked.add(part)
    return sorted(checked)


def create(
    cluster: Cluster, stack: str, parts: list[str], push: dict[str, Any], retry_seconds: float
) -> bool:
    """Store a fan-in, and return False if its name is taken.

    The head is written last, so no part can arrive before all markers exist.
    """
    unique = push["unique"]
    keep_ms = push["keep_ms"]
    # The ID is a digest, so that a repeated call overwrites the markers of an interrupted one.
    digest = hashlib.sha256(json.dumps([push, parts]).encode()).hexdigest()[:ID_CHARACTERS]
    fan_in = FanIn(stack, unique, digest, len(parts), push, alarm=unique)
    head = {"id": fan_in.id, "parts": fan_in.parts, "push": push}
    reader = Reader(cluster, "the job was not stored", retry_seconds)
    other = reader.find_state(stack, unique)
    if other not in (None, "dead", "reserved"):  # The last arrival would add nothing.
        return False
    # Beside a dead letter of the same name, the alarm would be dropped as a duplicate.
    # The first read misses one that is leased or delayed, or that a running job hides.
    if reader.find_state(fan_in.dead_letters, unique):
        fan_in.alarm = rename_alarm(unique)
        head["alarm"] = fan_in.alarm
    alarm = {name: push[name] for name in ALARM_FIELDS if name in push}
    alarm |= {"unique": fan_in.alarm, "delay_ms": keep_ms}
    last: list[Step] = [
        {"do": "create", "stack": stack},  # Otherwise its dead letter could not be requeued.
        put_step(fan_in.head, encode_json(head), 2 * keep_ms),
        put_step(fan_in.counter, str(len(parts)), keep_ms),
        {"do": "push", "stack": fan_in.dead_letters, **alarm},
    ]
    is_new = {"key": fan_in.head, "exists": False}

    def write(chunk: list[str], further: Iterable[Step] = ()) -> bool:
        markers = [put_step(fan_in.marker(part), "", 2 * keep_ms) for part in chunk]
        request = Request("/v1/txn", {"if": [is_new], "then": [*markers, *further]}, key=new_key())
        reply = cluster.write(request, "the job", "call enqueue_when again", retry_seconds)
        return bool(reply.body["succeeded"])

    chunks = [parts[start:start + MAX_STEPS] for start in range(0, len(parts), MAX_STEPS)]
    last_parts = chunks.pop() if len(chunks[-1]) + len(last) <= MAX_STEPS else []
    return all(map_in_parallel(write, chunks)) and write(last_parts, last)


def rename_alarm(unique: str) -> str:
    alphabet = string.ascii_letters + string.digits
    suffix = "#" + "".join(secrets.choice(alphabet) for _ in range(ALARM_SUFFIX_CHARACTERS))
    return unique.encode()[:MAX_UNIQUE_BYTES - len(suffix)].decode(errors="ignore") + suffix


def find_head(reader: Reader, stack: str, unique: str) -> FanIn | None:
    key = head_key(stack, unique)
    data = reader.get(key) if len(key.encode()) <= MAX_NAME_BYTES else None
    return None if data is None else FanIn.decode(stack, unique, data)


def find_waiting(reader: Reader, stack: str, unique: str) -> FanIn | None:
    """Return the head of a fan-in whose job is not enqueued. Its wait may have expired."""
    fan_in = find_head(reader, stack, unique)
    return fan_in if fan_in and fan_in.push is not None else None


def abandon(cluster: Cluster, stack: str, unique: str, retry_seconds: float) -> bool:
    fan_in = find_waiting(Reader(cluster, "nothing was abandoned", retry_seconds), stack, unique)
    if fan_in is None:
        return False
    is_waiting = {"key": fan_in.counter, "exists": True}
    steps = [*fan_in.end_steps(), {"do": "delete", "key": fan_in.head}]
    request = Request("/v1/txn", {"if": [is_waiting], "then": steps}, key=new_key())
    reply = cluster.write(request, "the end of the wait", "call abandon again", retry_seconds)
    return bool(reply.body["succeeded"])
