"""Renews a worker's leases from a thread, because a job can block the worker's own thread."""

import os
import threading
from typing import Protocol

JOIN_SECONDS = 1.0  # Only a renewal that cannot connect takes longer to end.


class Renewable(Protocol):
    def until_renewal(self) -> float: ...

    def needs_renewals(self) -> bool: ...

    def renew_in_background(self) -> None: ...


class Renewer:
    """Has one thread for all jobs of a call of work. A backlog of short jobs does not wake it."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.changed = threading.Condition(threading.Lock())  # guards the following fields
        self.lease: Renewable | None = None  # the lease of the latest job
        self.thread: threading.Thread | None = None  # Any other thread ends.
        self.is_idle = False  # The thread waits without a timeout.
        self.is_sending = False

    def keep(self, lease: Renewable) -> None:
        """Renew a lease until it is released. It must not be due before the previous lease."""
        with self.changed:
            self.lease = lease
            # The previous job's renewal may hang at a node for longer than this lease lasts.
            if self.thread is None or self.is_sending:
                thread = threading.Thread(target=self.run, name="drystone-renewal", daemon=True)
                self.thread = thread
                self.is_sending = False
                thread.start()
            elif self.is_idle:
                self.changed.notify()

    def close(self) -> None:
        """End the thread. The caller must have released the last lease."""
        if os.getpid() != self.pid:  # A child that a job has forked may have a locked lock.
            return
        with self.changed:
            thread = self.thread
            self.thread = None
            self.changed.notify()
        if thread is not None and thread.is_alive():
            thread.join(JOIN_SECONDS)

    def run(self) -> None:
        while lease := self.await_due_lease():
            lease.renew_in_background()

    def await_due_lease(self) -> Renewable | None:
        """Return the lease when its renewal is due, or None if this thread must end."""
        with self.changed:
            # Under gevent, a forked child inherits this thread.
            while self.thread is threading.current_thread() and os.getpid() == self.pid:
                self.is_sending = False
                lease = self.lease
                if lease is None or not lease.needs_renewals():
                    self.is_idle = True
                    self.changed.wait()
                    self.is_idle = False
                elif (seconds := lease.until_renewal()) > 0:
                    self.changed.wait(min(seconds, threading.TIMEOUT_MAX))
                else:
                    self.is_sending = True
                    return lease
        return None
