"""The forms in which a node, a proxy or a slow link may deliver a response."""

import socket

from scripted import TestCase

OK = b"HTTP/1.1 200 OK\r\n"
BODY = b'{"size":1,"job":17}'
LENGTH = b"Content-Length: 19\r\n"
WHOLE = OK + LENGTH + b"\r\n" + BODY
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n13\r\n" + BODY + b"\r\n0\r\n\r\n"


class ResponseTest(TestCase):
    def reuses_connection(self, parts):
        """Check that a response is understood, and report whether its connection stays in use."""
        self.node.requests.clear()
        self.node.script("push", parts)
        self.assertEqual(self.queue.enqueue(1).job, 17)
        self.assertIsNone(self.queue.enqueue(2).job)
        first, second = self.node.requests
        return first.port == second.port

    def test_forms_that_keep_the_connection(self):
        for name, parts in {
            "whole": [WHOLE],
            "lower case": [OK + LENGTH.lower() + b"Connection: keep-alive\r\n\r\n" + BODY],
            "no space": [OK + b"Content-Length:19\r\n\r\n" + BODY],
            "similar header": [OK + b"X-Content-Length: 0\r\n" + LENGTH + b"\r\n", BODY],
            "chunked": [OK + CHUNKED],
            "chunked with a length": [OK + b"Content-Length: 30\r\n" + CHUNKED],
            "interim response": [b"HTTP/1.1 100 Continue\r\n\r\n" + WHOLE],
            "large": [OK + b"Content-Length: 100019\r\n\r\n" + 100_000 * b" " + BODY],
        }.items():
            with self.subTest(name):
                self.assertTrue(self.reuses_connection(parts))

    def test_response_in_two_parts(self):
        for split in [5, len(OK), len(OK + LENGTH), len(WHOLE) - len(BODY), len(WHOLE) - 1]:
            with self.subTest(split):
                self.assertTrue(self.reuses_connection([WHOLE[:split], WHOLE[split:]]))

    def test_forms_that_end_the_connection(self):
        for response in [
            OK + LENGTH + b"Connection: Close\r\n\r\n" + BODY,
            WHOLE.replace(b"HTTP/1.1", b"HTTP/1.0"),
        ]:
            with self.subTest(response):
                self.assertFalse(self.reuses_connection([response]))

    def test_truncated_response_is_retried(self):
        def truncate():
            self.node.connections[0].sendall(WHOLE[:-1])
            self.node.connections[0].shutdown(socket.SHUT_RDWR)
            return []

        self.node.script("push", truncate, [WHOLE])
        self.assertEqual(self.queue.enqueue(1).job, 17)
        self.assertIn("IncompleteRead", self.log())
