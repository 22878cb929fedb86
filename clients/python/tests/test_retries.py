"""Retries, failover, connections, and the outcome that a caller hears."""

import os
import signal
import socket
import threading
import time
from datetime import timedelta

import drystone
from drystone import _cluster, _connection, _upload
from scripted import HANG, LOSE, TestCase, problem, throw

LARGE = "x" * (3 * _upload.CHUNK_BYTES)
NO_LEADER = problem(503, "no_leader")
FORBIDDEN = problem(403, "forbidden")
UNKNOWN = problem(504, "outcome_unknown", "unknown")
ONCE = {"retry_for": timedelta()}


class OutcomeTest(TestCase):
    def test_attempts_share_a_key_and_calls_do_not(self):
        transient = [LOSE, NO_LEADER, UNKNOWN, problem(409, "outcome_unknown", "unknown")]
        transient += [(status, b"<html>") for status in (408, 429, 500, 502)]
        self.node.script("push", *transient)
        self.queue.enqueue(1)
        self.queue.enqueue(1)
        self.queue.enqueue(1, key="order-17")
        *first, second, third = [request.key for request in self.node.requests]
        self.assertEqual(first, (len(transient) + 1) * [first[0]])
        self.assertNotIn(second, [first[0], None])
        self.assertEqual(third, "order-17")

    def test_refusals(self):
        for code, responses in [
            ("forbidden", [FORBIDDEN]),
            ("forbidden", [NO_LEADER, FORBIDDEN]),
            ("wrong_type", [LOSE, problem(409, "wrong_type", "applied")]),
            (None, [(404, b"not found")]),
        ]:
            self.node.script("push", *responses)
            with self.subTest(responses), self.assertRaises(drystone.RefusedError) as caught:
                self.queue_at(self.node.address).enqueue(1)
            self.assertEqual(caught.exception.code, code)

    def test_unknown_outcomes(self):
        for responses in [
            [LOSE, FORBIDDEN],
            [UNKNOWN, NO_LEADER, FORBIDDEN],
            [(502, b"<html>"), FORBIDDEN],
            [(200, b"<html>")],
            [(200, {"ok": True})],
        ]:
            self.node.script("push", *responses)
            with self.subTest(responses), self.assertRaises(drystone.UnknownOutcomeError) as caught:
                self.queue_at(self.node.address).enqueue(1)
            self.assertEqual(caught.exception.key, self.node.requests[-1].key)

    def test_end_of_the_retries(self):
        self.node.script("push", NO_LEADER, LOSE)
        self.assertRaisesRegex(drystone.RefusedError, "no_leader", self.queue.enqueue, 1, **ONCE)
        self.assertRaises(drystone.UnknownOutcomeError, self.queue.enqueue, 1, **ONCE)
        queue = self.queue_at(self.closed_address())
        with self.assertRaisesRegex(drystone.RefusedError, "no node has replied"):
            queue.enqueue(1, **ONCE)

    def test_no_attempt_begins_after_retry_for(self):
        self.tune(_cluster, MIN_RETRY_SECONDS=600)
        self.node.defaults.update(push=NO_LEADER, limit=NO_LEADER)
        briefly = timedelta(milliseconds=50)
        began = time.monotonic()
        self.assertRaises(drystone.RefusedError, self.queue.enqueue, 1, retry_for=briefly)
        self.assertRaises(drystone.RefusedError, self.queue.set_limit, retry_for=briefly)
        self.assertTrue(0.1 <= time.monotonic() - began < 30)
        self.assertEqual([request.operation for request in self.node.requests], ["push", "limit"])

    def test_invalid_retry_for_sends_nothing(self):
        for error, value in [(TypeError, 3), (ValueError, timedelta(seconds=-1))]:
            self.assertRaises(error, self.queue.enqueue, 1, retry_for=value)
            self.assertRaises(error, self.queue.set_limit, retry_for=value)
        self.assertEqual(self.node.requests, [])

    def test_full_cluster_refuses_after_each_node_was_asked(self):
        other = self.start_node()
        queue = self.queue_at(self.node.address, other.address)
        self.node.defaults["push"] = problem(429, "no_space")
        queue.enqueue(1)
        other.defaults["push"] = problem(429, "no_space")
        self.assertRaisesRegex(drystone.RefusedError, "no_space", queue.enqueue, 1)
        self.assertEqual((len(self.node.requests), len(other.requests)), (2, 2))

    def test_full_cluster_refuses_although_a_node_is_down(self):
        self.node.defaults["push"] = problem(429, "no_space")
        queue = self.queue_at(self.node.address, self.closed_address())
        self.assertRaisesRegex(drystone.RefusedError, "no_space", queue.enqueue, 1)


class LargeValueTest(TestCase):
    def test_value_arrives_whole(self):
        self.queue.enqueue(LARGE)
        self.assertEqual([request.fields for request in self.node.requests], [LARGE])

    def test_refusal_comes_before_the_upload(self):
        self.node.script("expect", LOSE, problem(413, "value_too_large"))
        with self.assertRaisesRegex(drystone.RefusedError, "value_too_large"):
            self.queue.enqueue("x" * (40 << 20))

    def test_lost_reply_is_an_unknown_outcome(self):
        self.node.script("push", LOSE, FORBIDDEN)
        self.assertRaises(drystone.UnknownOutcomeError, self.queue.enqueue, LARGE)

    def test_slow_upload_gets_more_time(self):
        for value, failure in [(1, problem(408, "body_timeout")), (LARGE, LOSE)]:
            self.node.requests.clear()
            self.node.script("push", NO_LEADER, failure)
            self.queue.enqueue(value)
            timeouts = [request.headers["Drystone-Timeout"] for request in self.node.requests]
            self.assertEqual(timeouts, ["20000ms", "20000ms", "60000ms"])

    def test_silence_gives_more_time_unless_the_value_is_small(self):
        self.tune(_cluster, TIMEOUT_SECONDS=0.5)
        for value, timeouts in [(1, ["500ms", "500ms"]), (10_000 * "x", ["500ms", "2000ms"])]:
            self.node.requests.clear()
            self.node.script("push", HANG)
            self.queue.enqueue(value)
            asked = [request.headers["Drystone-Timeout"] for request in self.node.requests]
            self.assertEqual(asked[:2], timeouts)

    def test_silence_gives_no_more_time_to_other_nodes(self):
        self.tune(_cluster, TIMEOUT_SECONDS=0.5)
        hung = self.start_node()
        hung.defaults["push"] = HANG
        self.queue_at(hung.address, self.node.address).enqueue(10_000 * "x")
        self.assertEqual(self.node.requests[0].headers["Drystone-Timeout"], "500ms")


class ConnectionTest(TestCase):
    def test_only_the_first_call_waits_for_a_node_that_hangs(self):
        self.tune(_cluster, TIMEOUT_SECONDS=1.0)
        hung = self.start_node()
        hung.defaults["push"] = HANG
        queue = self.queue_at(hung.address, self.closed_address(), self.node.address)
        for value in range(5):
            thread = threading.Thread(target=queue.enqueue, args=(value,))
            thread.start()
            thread.join()
        self.assertEqual([request.fields for request in hung.requests], [0])
        self.assertEqual([request.fields for request in self.node.requests], [0, 1, 2, 3, 4])

    def test_call_after_a_failed_call_begins_at_the_next_node(self):
        queue = self.queue_at(self.closed_address(), self.node.address)
        self.assertRaises(drystone.RefusedError, queue.enqueue, 1, **ONCE)
        queue.enqueue(1)

    def test_connection_is_reused_until_it_fails(self):
        self.queue.enqueue(1)
        self.node.script("push", NO_LEADER)
        self.queue.enqueue(2)
        first, failed, retry = [request.port for request in self.node.requests]
        self.assertEqual(first, failed)
        self.assertNotEqual(failed, retry)

    def test_connection_outlasts_the_refusals_of_a_node(self):
        self.node.defaults["describe"] = problem(404, "no_such_job")
        self.node.defaults["txn"] = 200, {"succeeded": True, "results": []}
        self.queue.enqueue_when(["invoice"], 1, unique="order", keep=timedelta(days=1))
        self.node.script("push", problem(409, "wrong_type"))
        self.assertRaises(drystone.RefusedError, self.queue.enqueue, 2)
        self.queue.enqueue(3)
        self.assertEqual(len(self.node.requests), 5)
        self.assertEqual(len({request.port for request in self.node.requests}), 1)

    def test_connection_ends_with_the_refusal_of_a_proxy(self):
        self.node.script("push", (404, b"no route"))
        self.assertRaises(drystone.RefusedError, self.queue.enqueue, 1)
        self.queue.enqueue(2)
        self.assertEqual(len({request.port for request in self.node.requests}), 2)

    def test_interrupted_call_leaves_its_reply_to_no_other_call(self):
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.getsignal(signal.SIGUSR1))
        signal.signal(signal.SIGUSR1, lambda *_: throw(KeyboardInterrupt()))
        main = threading.get_ident()
        self.node.script("push", lambda: signal.pthread_kill(main, signal.SIGUSR1) or HANG)
        self.assertRaises(KeyboardInterrupt, self.queue.enqueue, 1)
        self.queue.enqueue(2)
        self.assertNotIn("failed", self.log())

    def test_failure_closes_the_other_connections_to_its_node(self):
        self.node.script("push", lambda: self.queue.enqueue("inner") and NO_LEADER)
        self.queue.enqueue("outer")
        self.assertEqual(len({request.port for request in self.node.requests}), 3)

    def test_closed_idle_connection_causes_no_unknown_outcome(self):
        self.queue.enqueue(1)
        self.node.connections[0].shutdown(socket.SHUT_RDWR)
        self.node.script("push", FORBIDDEN)
        self.assertRaises(drystone.RefusedError, self.queue.enqueue, 2)

    def test_old_idle_connection_is_not_reused(self):
        self.tune(_connection, MAX_IDLE_SECONDS=-1)
        self.queue.enqueue(1)
        self.queue.enqueue(2)
        self.assertEqual(len({request.port for request in self.node.requests}), 2)

    def test_forked_child_has_its_own_connection(self):
        self.queue.enqueue("parent")
        child = os.fork()
        if child == 0:
            try:
                self.queue.enqueue("child")
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        self.queue.enqueue("parent")
        before, forked, after = self.node.requests
        self.assertEqual(before.port, after.port)
        self.assertNotEqual(before.port, forked.port)
        self.assertTrue(forked.headers["Drystone-Worker"].endswith(f":{child}"))
