"""The token does not go unencrypted to a port that requires TLS."""

import socket

import drystone
from drystone import _connection
from scripted import TestCase, problem

TLS_REQUIRED = problem(400, "tls_required")


class TokenTest(TestCase):
    def setUp(self) -> None:
        super().setUp()
        self.tune(_connection, is_loopback=lambda host: False)
        client = drystone.Client(f"http://{self.node.address}/base", token="secret")
        self.queue = drystone.Queue(client, "mails")

    def sent(self) -> list[tuple[str, bool]]:
        """Return each request's last path segment, and whether it had the token."""
        return [(r.path.split("/")[-1], "Authorization" in r.headers) for r in self.node.requests]

    def test_port_requires_tls(self) -> None:
        self.node.script("describe", (502, b"Bad Gateway"), TLS_REQUIRED)
        with self.assertRaisesRegex(drystone.RefusedError, "tls_required"):
            self.queue.enqueue(1)
        self.assertEqual(self.sent(), 2 * [("livez", False)])

    def test_connection_is_checked_once(self) -> None:
        self.node.script("describe", (404, b"A proxy hides the route."))
        self.queue.enqueue(1)
        self.queue.enqueue(2)
        self.assertEqual(self.sent(), [("livez", False), ("push", True), ("push", True)])
        self.assertEqual(self.node.requests[0].path, "/base/livez")

    def test_node_restarts_with_tls(self) -> None:
        self.queue.enqueue(1)
        self.node.connections[0].shutdown(socket.SHUT_RDWR)
        self.node.script("describe", TLS_REQUIRED)
        with self.assertRaisesRegex(drystone.RefusedError, "tls_required"):
            self.queue.enqueue(2)
        self.assertEqual(self.sent(), [("livez", False), ("push", True), ("livez", False)])
