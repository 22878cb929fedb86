"""Waits that another thread or a signal can end. They poll, because a stop is only a flag."""

import io
import socket
import time
from collections.abc import Callable
from typing import Any

CHECK_SECONDS = 0.1  # the time between two checks of an interrupt

Interrupt = Callable[[], bool]  # reports whether a wait must end


class Interrupted(Exception):
    """The wait for a response was ended, so the request's outcome is unknown."""


def sleep(seconds: float, interrupt: Interrupt | None) -> bool:
    """Sleep, and return False if the interrupt has ended the sleep."""
    if interrupt is None:
        time.sleep(seconds)
        return True
    while seconds > 0 and not interrupt():
        time.sleep(min(seconds, CHECK_SECONDS))
        seconds -= CHECK_SECONDS
    return not interrupt()


class InterruptibleReader(io.RawIOBase):
    """Reads a response from a socket, and raises Interrupted only before its first byte.

    It uses the socket's timeout instead of select, for which a TLS session ticket is data.
    """

    def __init__(self, sock: socket.socket, timeout: float, interrupt: Interrupt) -> None:
        self.sock = sock
        self.timeout = timeout
        self.interrupt = interrupt
        self.has_data = False

    def makefile(self, mode: str) -> io.BufferedReader:
        """Stand in for the socket of an HTTPResponse."""
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if self.has_data:
            return self.sock.recv_into(buffer)
        deadline = time.monotonic() + self.timeout
        self.sock.settimeout(CHECK_SECONDS)
        while not self.has_data:
            try:
                count = self.sock.recv_into(buffer)
                self.has_data = True
            except TimeoutError as error:
                if error.errno is not None or time.monotonic() >= deadline:  # errno is the kernel's
                    raise
                if self.interrupt():
                    raise Interrupted from None
        self.sock.settimeout(self.timeout)
        return count
