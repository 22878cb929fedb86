"""A worker of the package, whose job "hang" never returns from C, and keeps the global lock."""

import ctypes
from datetime import timedelta

import drystone


def hang_in_c() -> None:
    """Lock a mutex twice. No signal ends that wait."""
    libc = ctypes.PyDLL(None)
    mutex = ctypes.create_string_buffer(128)
    libc.pthread_mutex_init(mutex, None)
    libc.pthread_mutex_lock(mutex)
    libc.pthread_mutex_lock(mutex)


def handle(value: bytes, job: drystone.Job) -> None:
    print(f"began {value.decode()}.", flush=True)
    if value == b"hang":
        hang_in_c()


drystone.Queue(drystone.Client(), "jobs", decode=bytes).work(
    handle,
    timeout=timedelta(seconds=2),
    kill_after=timedelta(seconds=3),
    lease=timedelta(seconds=5),
    backoff=timedelta(),
    max_deliveries=2,
    until_empty=True,
)
