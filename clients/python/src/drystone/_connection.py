"""Sends one attempt at a request over HTTP/1.1, and keeps connections for reuse."""

import collections
import contextlib
import http.client
import os
import socket
import ssl
import time
import weakref
from dataclasses import dataclass

from ._settings import Endpoint, Settings, load_tls

MAX_IDLE_CONNECTIONS = 64  # for each endpoint
MAX_IDLE_SECONDS = 50.0  # Many proxies and firewalls drop a connection after a minute.
CHUNK_BYTES = 64 << 10  # A larger body is announced first, and then sent in chunks of this size.


@dataclass
class Attempt:
    """A request, and how far it has got."""

    method: str
    target: str  # the path and the query
    headers: dict[str, str]
    body: bytes
    timeout: float  # the seconds for which the endpoint may make no progress
    has_begun_upload: bool = False  # The endpoint has asked for a large body.
    may_have_arrived: bool = False  # The whole request may have reached the endpoint.


@dataclass
class IdleConnection:
    sock: socket.socket
    pid: int
    since: float

    def is_usable(self) -> bool:
        """Report whether this process may send a request, and the endpoint still listens."""
        if self.pid != os.getpid() or time.monotonic() - self.since > MAX_IDLE_SECONDS:
            return False
        try:
            self.sock.setblocking(False)
            self.sock.recv(1)
        except (BlockingIOError, ssl.SSLWantReadError):
            return True
        except OSError:
            pass
        return False


class Pool:
    """The connections of a client. It has no lock, which a fork could leave locked for ever."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.idle: dict[Endpoint, collections.deque[IdleConnection]] = {
            endpoint: collections.deque() for endpoint in settings.endpoints
        }
        weakref.finalize(self, close_idle, self.idle)
        self.tls_version = self.stat_tls_files()
        uses_tls = any(endpoint.uses_tls for endpoint in settings.endpoints)
        self.tls = load_tls(settings) if uses_tls else None

    def send(self, endpoint: Endpoint, attempt: Attempt) -> tuple[int, bytes]:
        """Return the response's status and body, or raise OSError or HTTPException."""
        sock = self.take(endpoint) or self.connect(endpoint, attempt.timeout)
        is_reusable = False
        try:
            sock.settimeout(attempt.timeout)
            with http.client.HTTPResponse(sock, method=attempt.method) as response:
                write_request(sock, endpoint, attempt, response)
                response.begin()
                content = response.read()
            # After an error, a load balancer should get the chance to choose another node.
            is_reusable = response.status == 200 and not response.will_close
            return response.status, content
        finally:
            idle = self.idle[endpoint]
            if is_reusable and len(idle) < MAX_IDLE_CONNECTIONS:
                idle.append(IdleConnection(sock, os.getpid(), time.monotonic()))
            else:
                sock.close()

    def discard(self, endpoint: Endpoint) -> None:
        """Close an endpoint's idle connections, which may all lead to a node that has failed."""
        close_idle({endpoint: self.idle[endpoint]})

    def take(self, endpoint: Endpoint) -> socket.socket | None:
        with contextlib.suppress(IndexError):
            while True:
                connection = self.idle[endpoint].pop()
                if connection.is_usable():
                    return connection.sock
                connection.sock.close()
        return None

    def connect(self, endpoint: Endpoint, timeout: float) -> socket.socket:
        sock = socket.create_connection((endpoint.host, endpoint.port), timeout)
        try:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if not endpoint.uses_tls:
                return sock
            return self.refresh_tls().wrap_socket(sock, server_hostname=endpoint.host)
        except BaseException:
            sock.close()
            raise

    def refresh_tls(self) -> ssl.SSLContext:
        """Load renewed certificates. While a file is invalid, its last content stays in force."""
        version = self.stat_tls_files()
        if version != self.tls_version:
            with contextlib.suppress(ValueError):
                self.tls = load_tls(self.settings)
                self.tls_version = version
        assert self.tls is not None
        return self.tls

    def stat_tls_files(self) -> list[tuple[int, int, int]]:
        version = []
        for path in (self.settings.ca, self.settings.client_cert):
            with contextlib.suppress(OSError):
                status = os.stat(path)
                version.append((status.st_ino, status.st_mtime_ns, status.st_size))
        return version


def write_request(
    sock: socket.socket, endpoint: Endpoint, attempt: Attempt, response: http.client.HTTPResponse
) -> None:
    """Send the request, except for a large body that the endpoint refuses in advance.

    HTTPConnection cannot wait for "100 Continue". Without that wait, a node that refuses a very
    large value would reset the connection, and its reason would be lost.
    """
    body = attempt.body
    is_large = len(body) > CHUNK_BYTES
    headers = {"Host": endpoint.authority, "Content-Length": str(len(body)), **attempt.headers}
    if is_large:
        headers["Expect"] = "100-continue"
    head = f"{attempt.method} {endpoint.prefix}{attempt.target} HTTP/1.1\r\n"
    head += "".join(f"{name}: {value}\r\n" for name, value in headers.items()) + "\r\n"
    if not is_large:
        attempt.may_have_arrived = True
        sock.sendall(head.encode() + body)
        return

    sock.sendall(head.encode())
    if response.fp.peek().startswith(b"HTTP/1.1 100"):
        attempt.has_begun_upload = True
        for start in range(0, len(body), CHUNK_BYTES):  # The timeout applies to each chunk.
            attempt.may_have_arrived = start + CHUNK_BYTES >= len(body)
            sock.sendall(body[start:start + CHUNK_BYTES])


def close_idle(idle: dict[Endpoint, collections.deque[IdleConnection]]) -> None:
    for connections in idle.values():
        with contextlib.suppress(IndexError):
            while True:
                connections.pop().sock.close()
