"""A large value behind a proxy that ignores Expect, refuses it, or replies late."""

import select
import time
from datetime import timedelta

import drystone
from drystone import _cluster, _upload
from scripted import HANG, LOSE, TestCase, problem

LARGE = "x" * (3 * _upload.CHUNK_BYTES)
HUGE = "x" * (40 << 20)  # more than the kernel's buffers hold
CONTINUE = b"HTTP/1.1 100 Continue\r\n\r\n"
TOO_LARGE = problem(413, "value_too_large")
ONCE = {"retry_for": timedelta()}


def ignore(handler):
    return True


def continue_late(handler):
    handler.rfile.peek()
    handler.wfile.write(CONTINUE)
    return True


def respond_during_upload(response):
    def proxy(handler):
        handler.rfile.peek()
        handler.respond(response)
        handler.close_connection = True
        return False

    return proxy


class UploadTest(TestCase):
    def setUp(self):
        super().setUp()
        self.tune(_upload, CONTINUE_SECONDS=0.01)

    def expectations(self):
        """Check that each value has arrived whole, and return whether each request had Expect."""
        self.assertEqual({request.fields for request in self.node.requests}, {LARGE})
        return ["Expect" in request.headers for request in self.node.requests]

    def enqueue_twice(self):
        self.queue.enqueue(LARGE, **ONCE)
        self.queue.enqueue(LARGE, **ONCE)

    def test_proxy_ignores_expect(self):
        self.node.script("expect", ignore)
        self.enqueue_twice()
        self.assertEqual(self.expectations(), [True, False])

    def test_proxy_refuses_expect(self):
        self.node.script("expect", (417, b"<html>"))
        self.enqueue_twice()
        self.assertEqual(self.expectations(), [False, False])

    def test_proxy_refuses_expect_late(self):
        self.node.script("expect", respond_during_upload((417, b"<html>")))
        self.enqueue_twice()
        self.assertEqual(self.expectations(), [False, False])

    def test_second_417_is_a_refusal(self):
        self.node.script("expect", (417, b"<html>"))
        self.node.defaults["push"] = 417, b"<html>"
        self.assertRaisesRegex(drystone.RefusedError, "417", self.queue.enqueue, LARGE)
        self.assertEqual(self.expectations(), [False])

    def test_continue_is_late(self):
        self.node.script("expect", continue_late)
        self.enqueue_twice()
        self.assertEqual(self.expectations(), [True, True])
        self.assertEqual(len({request.port for request in self.node.requests}), 1)

    def test_interim_responses_arrive_in_parts(self):
        def proxy(handler):
            hints = b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n"
            handler.respond([hints, CONTINUE[:5], CONTINUE[5:-1], CONTINUE[-1:] + CONTINUE])
            return True

        self.node.script("expect", proxy)
        self.enqueue_twice()
        self.assertEqual(self.expectations(), [True, True])

    def test_prompt_refusal_saves_the_upload(self):
        uploaded = []

        def proxy(handler):
            time.sleep(0.05)
            handler.respond(TOO_LARGE)
            uploaded.append(handler.rfile.read())
            return False

        self.tune(_upload, CONTINUE_SECONDS=600)
        self.node.script("expect", proxy)
        self.assertRaisesRegex(drystone.RefusedError, "value_too_large", self.queue.enqueue, LARGE)
        self.await_condition(lambda: uploaded)
        self.assertEqual(uploaded, [b""])

    def test_late_refusal_keeps_its_reason(self):
        def reset(handler):
            select.select([handler.connection], [], [])
            time.sleep(0.1)  # The sender probably blocks by now.
            handler.respond([CONTINUE])
            return respond_during_upload(TOO_LARGE)(handler)

        for proxy in respond_during_upload(TOO_LARGE), reset:
            self.node.script("expect", proxy)
            with self.assertRaisesRegex(drystone.RefusedError, "value_too_large"):
                self.queue.enqueue(HUGE, **ONCE)

    def test_outcome_is_unknown_only_after_the_whole_body(self):
        self.node.script("expect", respond_during_upload(LOSE), ignore)
        self.assertRaises(drystone.RefusedError, self.queue.enqueue, HUGE, **ONCE)
        self.node.script("push", LOSE)
        self.assertRaises(drystone.UnknownOutcomeError, self.queue.enqueue, LARGE, **ONCE)

    def test_silent_endpoint_is_left(self):
        self.tune(_cluster, TIMEOUT_SECONDS=0.5)
        hung = self.start_node()
        hung.script("expect", HANG)
        hung.defaults["push"] = HANG
        self.queue_at(hung.address, self.node.address).enqueue(LARGE)
        self.assertEqual(self.node.requests[0].headers["Drystone-Timeout"], "500ms")

    def test_broken_upload_gets_more_time(self):
        self.node.script("expect", respond_during_upload(LOSE))
        self.queue.enqueue(LARGE)
        self.assertEqual(self.node.requests[0].headers["Drystone-Timeout"], "60000ms")
