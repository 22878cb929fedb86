"""Which calls send their requests at the same time, and how they end after an error."""

import json
import threading
from datetime import timedelta
from unittest import mock

import drystone
from drystone import _history, _parallel
from drystone._parallel import map_in_parallel
from scripted import WAIT_SECONDS, TestCase, problem

SUCCEEDED = 200, {"succeeded": True, "results": []}


def together(count, response):
    """Return responses that wait until count requests are under way."""
    barrier = threading.Barrier(count, timeout=WAIT_SECONDS)

    def respond():
        barrier.wait()
        return response

    return count * [respond]


class ParallelTest(TestCase):
    def setUp(self):
        super().setUp()
        self.node.socket.listen(64)
        patch = mock.patch.object(_parallel, "BATCH_SECONDS", 3600)  # The machine may be busy.
        patch.start()
        self.addCleanup(patch.stop)
        self.node.defaults["describe"] = problem(404, "no_such_job")
        self.node.defaults["txn"] = SUCCEEDED

    def enqueue_when(self, count):
        parts = map(str, range(count))
        return self.queue.enqueue_when(parts, 1, unique="all", keep=timedelta(hours=1))

    def steps(self):
        return [len(request.fields["then"]) for request in self.node.received("txn")]

    def test_markers_are_written_together(self):
        self.node.script("txn", SUCCEEDED, *together(16, SUCCEEDED))
        self.assertFalse(self.enqueue_when(17 * 128 + 1).duplicate)
        self.assertEqual(self.steps(), 17 * [128] + [5])

    def test_head_is_not_written_without_all_markers(self):
        self.node.script("txn", SUCCEEDED, SUCCEEDED, problem(403, "forbidden"))
        self.assertRaises(drystone.RefusedError, self.enqueue_when, 40 * 128)
        self.assertEqual(self.steps(), 17 * [128])

    def test_duplicate_takes_one_transaction(self):
        self.node.script("txn", (200, {"succeeded": False, "results": []}))
        self.assertTrue(self.enqueue_when(40 * 128).duplicate)
        self.assertEqual(self.steps(), [128])

    def test_runs_are_read_together_and_keep_their_order(self):
        barrier = threading.Barrier(16, timeout=WAIT_SECONDS)

        def get(key):
            number = int(key.rsplit("@", 1)[1])
            if number > 0:
                barrier.wait()
            time = "2027-01-02T03:04:05Z"
            return json.dumps(dict(job=1, delivery=number, worker="w", began=time, ended=time))

        reader = mock.Mock(get=get, list_suffixes=lambda _: {str(n): n for n in range(17)})
        runs = _history.read_runs(reader, "mails", "name")
        self.assertEqual([run.delivery for run in runs], list(range(17)))

    def test_slow_requests_go_one_at_a_time(self):
        with mock.patch.object(_parallel, "start", wraps=_parallel.start) as start:
            with mock.patch.object(_parallel, "BATCH_SECONDS", 0):
                started = [start.call_count for _ in map_in_parallel(str, range(4))]
        self.assertEqual(started, [0, 1, 2, 3])

    def test_works_without_threads(self):
        with mock.patch.object(threading.Thread, "start", side_effect=RuntimeError):
            self.assertEqual(list(map_in_parallel(str, range(3))), ["0", "1", "2"])
