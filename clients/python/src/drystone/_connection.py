"""Sends one attempt at a request over HTTP/1.1, and keeps connections for reuse."""

import collections
import contextlib
import http.client
import ipaddress
import os
import re
import socket
import ssl
import time
import weakref
from dataclasses import dataclass
from typing import Any

from ._interrupt import Interrupt, InterruptibleReader
from ._settings import Endpoint, Settings, load_tls
from ._upload import CHUNK_BYTES, Upload

MAX_IDLE_CONNECTIONS = 64  # for each endpoint
MAX_IDLE_SECONDS = 50.0  # Many proxies and firewalls drop a connection after a minute.
STATUS_PATH = "/v1/status"
CONTENT_LENGTH = re.compile(rb"\r\ncontent-length: ([0-9]{1,9})\r\n")


@dataclass
class Attempt:
    """A request, and how far it has got."""

    method: str
    target: str  # the path and the query
    headers: dict[str, str]  # without the token, which only a Packet may contain
    body: bytes
    timeout: float  # the seconds for which the endpoint may make no progress
    wait: float = 0.0  # the part of timeout in which the node may wait for a job
    interrupt: Interrupt | None = None  # ends the wait for the response with Interrupted
    has_begun_upload: bool = False  # The endpoint has asked for a large body.
    has_begun_unasked: bool = False  # A large body has begun without that invitation.
    may_have_arrived: bool = False  # The whole request may have reached the endpoint.
    was_bare: bool = False  # Of a request for the status: a proxy has removed its headers.
    reads_key: bool = False  # The response is the raw value of a key, with facts in its headers.
    expires_in_ms: int | None = None  # Of such a response from a node: the TTL, or 0 without one.


class PlainRefusedError(Exception):
    """An endpoint has not shown that it serves plain HTTP, so the request was not sent."""

    def __init__(self, status: int, content: bytes) -> None:
        super().__init__(status, content)
        self.status = status
        self.content = content


class Packet(bytes):
    """Bytes that contain the token.

    Error trackers record the variables of each frame, also within the module ssl, by their repr.
    """

    def __repr__(self) -> str:
        return f"<{len(self)} bytes of a request>"

    __str__ = __repr__


@dataclass
class IdleConnection:
    sock: socket.socket
    pid: int
    since: float

    def is_usable(self) -> bool:
        """Report whether this process may send a request, and the endpoint still listens."""
        if self.pid != os.getpid() or time.monotonic() - self.since > MAX_IDLE_SECONDS:
            return False
        if not isinstance(self.sock, socket.socket):  # gevent has replaced the class since.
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
        self.without_expect: set[Endpoint] = set()  # A proxy there ignores or refuses Expect.
        self.tls_version = self.read_tls_version()
        uses_tls = any(endpoint.uses_tls for endpoint in settings.endpoints)
        self.tls = load_tls(settings) if uses_tls else None

    def send(self, endpoint: Endpoint, attempt: Attempt) -> tuple[int, bytes]:
        """Return the status and the body, or raise OSError, HTTPException or PlainRefusedError."""
        expects = len(attempt.body) > CHUNK_BYTES and endpoint not in self.without_expect
        status, content = self.send_once(endpoint, attempt, expects)
        if expects and status == 417:
            self.without_expect.add(endpoint)
            attempt.may_have_arrived = False  # The proxy has not passed the request on.
            return self.send_once(endpoint, attempt, expects=False)
        if expects and status == 200 and not attempt.has_begun_upload:
            self.without_expect.add(endpoint)  # Only the first large body waits in vain.
        return status, content

    def send_once(self, endpoint: Endpoint, attempt: Attempt, expects: bool) -> tuple[int, bytes]:
        sock = self.take(endpoint) or self.connect_checked(endpoint, attempt.timeout - attempt.wait)
        is_reusable = False
        try:
            sock.settimeout(attempt.timeout)
            source: Any = sock
            is_sent = True
            if len(attempt.body) > CHUNK_BYTES:
                source = self.upload(sock, endpoint, attempt, expects)
                is_sent = source.is_complete
            else:
                attempt.may_have_arrived = True
                sock.sendall(self.format_packet(endpoint, attempt, b"\r\n" + attempt.body))
                if attempt.interrupt is not None:
                    source = InterruptibleReader(sock, attempt.timeout, attempt.interrupt)
            with http.client.HTTPResponse(source, method=attempt.method) as response:
                needs_headers = attempt.reads_key or attempt.target == STATUS_PATH
                content = None if needs_headers else read_plain_success(response)
                if content is not None:
                    is_reusable = is_sent
                    return 200, content
                response.begin()
                attempt.was_bare = response.getheader("Drystone-Bare-Request") == "true"
                attempt.expires_in_ms = read_expiry(response)
                content = response.read()
            # After a failure, a load balancer should get the chance to choose another node. A
            # refusal such as no_such_key is no failure of the node.
            has_failed = is_transient_status(response.status)
            is_reusable = is_sent and not has_failed and not response.will_close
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

    def connect_checked(self, endpoint: Endpoint, timeout: float) -> socket.socket:
        """Return a new connection on which the token may be sent, or raise PlainRefusedError.

        If DRYSTONE_CA was forgotten, the port may require TLS, and must not get the token
        unencrypted. Each connection is checked, because a node may restart with TLS.
        """
        sock = self.connect(endpoint, timeout)
        if not self.settings.token or endpoint.uses_tls or is_loopback(endpoint.host):
            return sock
        try:
            head = f"GET {endpoint.prefix}/livez HTTP/1.1\r\nHost: {endpoint.authority}\r\n\r\n"
            sock.sendall(head.encode())
            with http.client.HTTPResponse(sock, method="GET") as response:
                response.begin()
                content = response.read()
            if not accepts_plain(response):
                raise PlainRefusedError(response.status, content)
        except BaseException:
            sock.close()
            raise
        if not response.will_close:
            return sock
        sock.close()
        return self.connect(endpoint, timeout)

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
        version = self.read_tls_version()
        if version != self.tls_version:
            with contextlib.suppress(ValueError):
                self.tls = load_tls(self.settings)
                self.tls_version = version
        assert self.tls is not None
        return self.tls

    def read_tls_version(self) -> list[object]:
        """Return a value that changes when the TLS context must be loaded again."""
        # gevent replaces this class, and a context of the earlier class cannot wrap its sockets.
        version: list[object] = [ssl.SSLContext]
        for path in (self.settings.ca, self.settings.client_cert):
            with contextlib.suppress(OSError):
                status = os.stat(path)
                version.append((status.st_ino, status.st_mtime_ns, status.st_size))
        return version

    def upload(
        self, sock: socket.socket, endpoint: Endpoint, attempt: Attempt, expects: bool
    ) -> Upload:
        """Send a request with a large body, and return the source of its response."""
        upload = Upload(sock, attempt.timeout, attempt.interrupt)
        rest = b"Expect: 100-continue\r\n\r\n" if expects else b"\r\n"
        try:
            sock.sendall(self.format_packet(endpoint, attempt, rest))
            if expects:
                upload.await_continue()
            upload.send(attempt.body)
            upload.await_response()
        finally:
            attempt.has_begun_upload = upload.was_invited
            attempt.has_begun_unasked = upload.has_begun and not upload.was_invited
            attempt.may_have_arrived = upload.may_have_arrived
        return upload

    def format_packet(self, endpoint: Endpoint, attempt: Attempt, rest: bytes) -> Packet:
        """Return the request's line and headers, followed by rest. No variable gets the token."""
        head = (
            f"{attempt.method} {endpoint.prefix}{attempt.target} HTTP/1.1\r\n"
            f"Host: {endpoint.authority}\r\nContent-Length: {len(attempt.body)}\r\n"
        )
        for name, value in attempt.headers.items():
            head += f"{name}: {value}\r\n"
        if not self.settings.token:
            return Packet(head.encode() + rest)
        return Packet(f"{head}Authorization: Bearer {self.settings.token}\r\n".encode() + rest)


def is_transient_status(status: int) -> bool:
    return status in (408, 429) or status >= 500


def is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def accepts_plain(response: http.client.HTTPResponse) -> bool:
    """Report whether a response to /livez shows that its port serves plain HTTP.

    A proxy may hide that route, or require a login for it. A port that requires TLS responds with
    400 or a redirect, and a proxy's 502 reveals nothing about the node.
    """
    if response.status >= 400:
        return response.status in (401, 403, 404)
    return not response.getheader("Location", "").startswith("https:")


def read_plain_success(response: http.client.HTTPResponse) -> bytes | None:
    """Return the body of a usual response, or consume nothing and return None.

    HTTPResponse parses headers with the module email, which takes longer than the rest of a
    request. A usual response needs none of that: it has the status 200 and a length, has arrived
    whole, and keeps its connection open.
    """
    received = response.fp.peek()
    if not received.startswith(b"HTTP/1.1 200 "):
        return None
    head, separator, body = received.partition(b"\r\n\r\n")
    head = head.lower() + b"\r\n"
    length = CONTENT_LENGTH.search(head)
    if not separator or length is None or int(length[1]) != len(body):
        return None
    if b"transfer-encoding" in head or b"close" in head:
        return None
    return body  # The buffer that holds it is discarded with the response.


def read_expiry(response: http.client.HTTPResponse) -> int | None:
    """Return the TTL of a key in ms, 0 if it has none, or None if no node has sent the response."""
    expiry = response.getheader("Drystone-Expires-In-Ms", "0")
    is_from_node = response.getheader("Drystone-Index") is not None
    return int(expiry) if is_from_node and expiry.isdecimal() else None


def close_idle(idle: dict[Endpoint, collections.deque[IdleConnection]]) -> None:
    for connections in idle.values():
        with contextlib.suppress(IndexError):
            while True:
                connections.pop().sock.close()
