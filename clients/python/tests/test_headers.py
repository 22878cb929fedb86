"""A value is not sent through a proxy that removes all headers, including its idempotency key."""

import drystone
from scripted import LOSE, TestCase

BARE = [b"HTTP/1.1 200 OK\r\nDrystone-Bare-Request: true\r\nContent-Length: 2\r\n\r\n{}"]


class HeadersTest(TestCase):
    def test_proxy_removes_all_headers(self):
        self.node.script("status", LOSE, BARE)
        with self.assertRaisesRegex(drystone.RefusedError, "a proxy removes the headers"):
            self.queue.enqueue(1)
        self.assertEqual(self.node.requests, [])

    def test_key_is_announced_twice(self):
        self.queue.enqueue(1)
        headers = self.node.requests[0].headers
        self.assertTrue(headers["Content-Type"].endswith("action=Idempotency-Key"))
        self.assertEqual(headers["Drystone-Requires"], "Idempotency-Key")

    def test_another_endpoint_passes_them_on(self):
        other = self.start_node()
        self.node.script("status", BARE)
        drystone.Queue(drystone.Client(f"{self.node.address},{other.address}"), "mails").enqueue(1)
        self.assertEqual((len(self.node.requests), len(other.requests)), (0, 1))

    def test_endpoint_is_checked_until_it_answers(self):
        self.node.script("status", (502, b"Bad Gateway"), (404, b"A proxy hides the route."))
        for value in range(3):
            self.queue.enqueue(value)
        self.assertEqual((self.node.status_requests, len(self.node.requests)), (2, 3))
