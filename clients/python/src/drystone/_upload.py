"""Sends a large body, and watches for a response that arrives before its end.

A node that refuses a very large value closes the connection, and a sender that only writes would
lose the reason. So the request first asks with "Expect: 100-continue". A proxy may ignore that
header or reply late (RFC 9110, 10.1.1), so the body follows after a short wait in any case.
"""

import contextlib
import io
import re
import socket
import ssl
import time
from collections.abc import Callable
from typing import Any

from ._interrupt import CHECK_SECONDS, Interrupt, Interrupted

CHUNK_BYTES = 64 << 10  # A larger body is announced first, and then sent in chunks of this size.
CONTINUE_SECONDS = 1.0  # the longest wait for "100 Continue", as in curl
INTERIM_START = b"HTTP/1.1 1"
INTERIM_RESPONSE = re.compile(rb"HTTP/1\.[01] (1[0-9][0-9])\b.*?\n\r?\n", re.DOTALL)


class Upload(io.RawIOBase):
    """One attempt's upload. As a reader, it returns the response without the interim responses."""

    def __init__(self, sock: socket.socket, timeout: float, interrupt: Interrupt | None) -> None:
        self.sock = sock
        self.timeout = timeout
        self.interrupt = interrupt
        self.received = b""  # the start of the next response
        self.is_closed_by_peer = False
        self.was_invited = False  # The endpoint has sent "100 Continue".
        self.has_begun = False
        self.may_have_arrived = False  # The whole body may have reached the endpoint.
        self.is_complete = False

    def await_continue(self) -> None:
        """Wait until the endpoint asks for the body or responds, or until the body is due."""
        seconds = min(CONTINUE_SECONDS, self.timeout / 4)
        self.receive_until(lambda: self.was_invited or self.has_response(), seconds)

    def send(self, body: bytes) -> None:
        """Send the body, or as much of it as precedes the response."""
        for start in range(0, len(body), CHUNK_BYTES):  # The timeout applies to each chunk.
            self.receive(0)
            if self.has_response():
                return
            self.has_begun = True
            self.may_have_arrived = start + CHUNK_BYTES >= len(body)
            try:
                self.sock.sendall(body[start:start + CHUNK_BYTES])
            except OSError:
                with contextlib.suppress(OSError):  # A refusal may precede the reset.
                    while not self.has_response() and self.receive(0):
                        pass
                if self.received and self.has_response():
                    return
                raise
        self.is_complete = True

    def await_response(self) -> None:
        if not self.receive_until(self.has_response, self.timeout):
            raise TimeoutError("timed out")

    def has_response(self) -> bool:
        """Report whether the final response has begun, or the endpoint has closed without one."""
        if self.is_closed_by_peer or len(self.received) > CHUNK_BYTES:
            return True
        start = self.received[:len(INTERIM_START)].replace(b"/1.0", b"/1.1")
        return not INTERIM_START.startswith(start)

    def receive_until(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Report whether the condition has become true in time, or raise Interrupted."""
        deadline = time.monotonic() + seconds
        while not condition():
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                return False
            has_data = self.receive(min(remaining, CHECK_SECONDS))
            if not has_data and self.interrupt is not None and self.interrupt():
                raise Interrupted
        return True

    def receive(self, seconds: float) -> bool:
        """Report whether anything has arrived in time, and drop each whole interim response."""
        if self.has_response():
            return False
        self.sock.settimeout(seconds)
        try:
            data = self.sock.recv(CHUNK_BYTES)
        except (BlockingIOError, ssl.SSLWantReadError):
            return False
        except TimeoutError as error:
            if error.errno is not None:  # The kernel has given up the connection.
                raise
            return False
        finally:
            self.sock.settimeout(self.timeout)
        self.is_closed_by_peer = not data
        self.received += data
        while interim := INTERIM_RESPONSE.match(self.received):
            self.was_invited |= interim[1] == b"100"
            self.received = self.received[interim.end():]
        return True

    def makefile(self, mode: str) -> io.BufferedReader:
        """Stand in for the socket of an HTTPResponse."""
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if not self.received:
            return self.sock.recv_into(buffer)
        count = min(len(buffer), len(self.received))
        buffer[:count] = self.received[:count]
        self.received = self.received[count:]
        return count
