"""How enqueue_many splits its jobs, and what its errors report."""

import base64
import pickle
from datetime import datetime, timedelta, timezone

import drystone
from drystone import Enqueued
from scripted import LOSE, TestCase, problem


class EnqueueManyTest(TestCase):
    def setUp(self):
        super().setUp()
        self.node.defaults["describe"] = 200, {"max_value_bytes": 1 << 20}
        self.node.defaults["txn"] = self.accept

    def accept(self):
        return 200, {"results": [{"job": 1} for _ in self.node.requests[-1].fields["then"]]}

    def batches(self):
        """Return the number of values in each push of each request."""
        return [[len(p["values"]) for p in r.fields["then"]] for r in self.node.received("txn")]

    def test_nothing_needs_no_request(self):
        self.assertEqual((self.queue.enqueue_many([]), self.node.requests), ([], []))

    def test_neighbours_with_equal_options_share_a_push(self):
        due = datetime(2030, 1, 1, tzinfo=timezone.utc)
        named = {"keep": timedelta(seconds=2), "at": due}
        options = [{}, {}, {"delay": timedelta(seconds=1)}]
        options += [{"unique": name, **named} for name in "aab"]
        duplicates = [{"position": 1, "job": 8}]
        results = [{}, {"delayed": [7]}, {"job": 8, "duplicates": duplicates}]
        self.node.script("txn", (200, {"results": results}))
        got = self.queue.enqueue_many(iter(range(6)), options=options.__getitem__)
        self.assertEqual([result.job for result in got], [None, None, 7, 8, 8, 9])
        self.assertEqual([i for i, result in enumerate(got) if result.duplicate], [4])
        [request] = self.node.requests
        plain, delayed, unique = request.fields["then"]
        self.assertEqual([base64.b64decode(value) for value in plain["values"]], [b"0", b"1"])
        self.assertEqual(delayed["delay_ms"], 1000)
        wanted = {"uniques": ["a", "a", "b"], "keep_ms": 2000, "at": "2030-01-01T00:00:00+00:00"}
        self.assertEqual({name: unique[name] for name in wanted}, wanted)

    def test_requests_stay_within_the_limits(self):
        for count, options, batches in [
            (2001, None, [[2000], [1]]),
            (501, lambda n: {"unique": str(n)}, [[500], [1]]),
            (129, lambda n: {"delay": timedelta(seconds=n)}, [128 * [1], [1]]),
        ]:
            self.node.requests.clear()
            self.assertEqual(len(self.queue.enqueue_many(range(count), options=options)), count)
            self.assertEqual(self.batches(), batches)

    def test_interleaved_groups_share_pushes(self):
        self.queue.enqueue_many(range(4000), options=lambda n: {"group": str(n % 100)})
        self.assertEqual(self.batches(), 2 * [100 * [20]])

    def test_job_overtakes_only_other_groups(self):
        later = {"group": "a", "delay": timedelta(seconds=1)}
        options = [{"group": "a"}, later | {"group": "b"}, {"group": "a"}, later, {"group": "a"}]
        options += [later | {"group": "b"}]
        results = [{}, {"delayed": [7]}, {"delayed": [8]}, {}, {"delayed": [9]}]
        self.node.script("txn", (200, {"results": results}))
        got = self.queue.enqueue_many(range(6), options=options.__getitem__)
        self.assertEqual([result.job for result in got], [None, 7, None, 8, None, 9])
        self.assertEqual(self.batches(), [[2, 1, 1, 1, 1]])

    def test_dead_letters_keep_their_order(self):
        letters = drystone.Queue(self.client, "mails.dead")
        letters.enqueue_many(list("aba"), options=lambda name: {"group": name})
        self.assertEqual(self.batches(), [[1, 1, 1]])

    def test_size_follows_the_setting(self):
        self.node.defaults["describe"] = 200, {"max_value_bytes": 4096}
        name = 255 * "\x01"
        self.queue.enqueue_many(200 * [4000 * "x"], options=lambda _: {"unique": name})
        sizes = [len(request.body) for request in self.node.received("txn")]
        self.assertLessEqual(max(sizes), (64 << 10) + 6 * 4096)
        self.assertGreater(max(sizes), 80_000)

    def test_invalid_job_stops_all(self):
        for error, options in [
            (TypeError, {"key": "k"}),
            (TypeError, None),
            (TypeError, {"delay": 5}),
            (ValueError, {"unique": ""}),
            (ValueError, {"delay": timedelta(days=4000)}),
        ]:
            with self.assertRaises(error):
                self.queue.enqueue_many(range(3000), options=lambda n: options if n > 2500 else {})
        self.assertRaises(TypeError, self.queue.enqueue_many, [1, object()])
        self.assertRaises(TypeError, self.queue.enqueue_many, {"to": "anna"})
        with self.assertRaisesRegex(drystone.RefusedError, r"values\[2500\]") as caught:
            self.queue.enqueue_many([*range(2500), (1 << 20) * "x"])
        self.assertEqual((caught.exception.code, self.batches()), ("value_too_large", []))

    def test_refusal_halfway_has_the_confirmed_jobs(self):
        self.node.script("txn", self.accept, problem(403, "forbidden"))
        with self.assertRaisesRegex(drystone.RefusedError, "2000 of 4500 jobs") as caught:
            self.queue.enqueue_many(range(4500))
        self.assertEqual(caught.exception.confirmed, 2000 * [Enqueued(None, False)])
        self.assertEqual(self.batches(), [[2000], [2000]])

    def test_unknown_outcome_names_its_batch(self):
        self.node.script("txn", self.accept, LOSE, problem(403, "forbidden"))
        with self.assertRaises(drystone.UnknownOutcomeError) as caught:
            self.queue.enqueue_many(range(2500))
        error = pickle.loads(pickle.dumps(caught.exception))
        first, *retried = [request.key for request in self.node.received("txn")]
        self.assertEqual((len(error.confirmed), error.unconfirmed), (2000, 500))
        self.assertEqual(retried, 2 * [error.key])
        self.assertNotEqual(first, error.key)


class GroupTest(TestCase):
    def test_enqueue_sends_the_group(self):
        self.queue.enqueue(1, group="é &/", group_concurrency=1)
        self.queue.enqueue(2, group="a", group_concurrency=0)
        queries = [request.query for request in self.node.requests]
        self.assertEqual(queries, [{"group": "é &/", "group_concurrency": "1"}, {"group": "a"}])

    def test_each_group_has_its_own_push(self):
        self.node.script("txn", (200, {"results": [{}, {}]}))
        self.queue.enqueue_many(list("aab"), options=lambda name: {"group": name})
        pushes = self.node.requests[0].fields["then"]
        self.assertEqual([(p["group"], len(p["values"])) for p in pushes], [("a", 2), ("b", 1)])

    def test_invalid_group_sends_nothing(self):
        for error, options in [
            (ValueError, {"group": ""}),
            (ValueError, {"group": 129 * "é"}),
            (TypeError, {"group": 7}),
            (ValueError, {"group_concurrency": 1}),
            (ValueError, {"group": "a", "group_concurrency": -1}),
            (ValueError, {"group": "a", "group_concurrency": 1_000_001}),
            (TypeError, {"group": "a", "group_concurrency": True}),
        ]:
            self.assertRaises(error, self.queue.enqueue, 1, **options)
        self.assertEqual(self.node.requests, [])
