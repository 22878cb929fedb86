"""The arguments of pipelines, and the replies that a real node rarely gives."""

import contextlib
import json
from datetime import datetime, timedelta, timezone

import drystone
from drystone import _history
from scripted import LOSE, TestCase, ack, nack, problem, throw

HOUR = timedelta(hours=1)
DONE = 200, {"results": [{"size": 0}, {"items": []}]}


class ArgumentTest(TestCase):
    def tearDown(self):
        self.assertEqual(self.node.requests, [])

    def test_invalid_wait(self):
        for error, text, parts, options in [
            (TypeError, "list of names", "ab", {}),
            (TypeError, "must be a str", [1], {}),
            (ValueError, "twice", ["a", "b", "a"], {}),
            (ValueError, "1 to 482 bytes", [""], {}),
            (ValueError, "1 to 482 bytes", [483 * "x"], {}),
            (ValueError, "at most 100000", map(str, range(100_001)), {}),
            (ValueError, "five years", ["a"], {"keep": timedelta(days=1827)}),
            (ValueError, "above zero", ["a"], {"keep": timedelta()}),
            (ValueError, "needs a name", ["a"], {"unique": None}),
            (ValueError, "first or group", ["a"], {"first": True, "group": "g"}),
            (TypeError, "True or False", ["a"], {"first": "no"}),
        ]:
            with self.subTest(text), self.assertRaisesRegex(error, text):
                self.queue.enqueue_when(parts, 1, **{"unique": "n", "keep": HOUR} | options)

    def test_invalid_history(self):
        self.assertRaises(TypeError, self.queue.work, print, history=60)
        self.assertRaises(ValueError, self.queue.work, print, history=-HOUR)
        self.assertRaises(ValueError, self.queue.work, print, history=timedelta(days=3654))
        with self.assertRaisesRegex(ValueError, "at most 229 bytes"):
            drystone.Queue(self.client, 230 * "q").work(print, history=HOUR)

    def test_wrap_that_would_fail_every_job(self):
        def generator(job):
            yield

        @contextlib.asynccontextmanager
        async def asynchronous(job):
            yield

        called = contextlib.contextmanager(generator)(None)
        for wrap in (generator, asynchronous, called, contextlib.nullcontext(), lambda: None):
            with self.subTest(wrap), self.assertRaisesRegex(TypeError, "^wrap "):
                drystone.Client(self.node.address, wrap=wrap)

    def test_constructed_job_checks_its_steps(self):
        job = drystone.Job(id=1, stack="orders")
        self.queue.enqueue_on_ack(job, 1)
        self.queue.arrive(job, "name", "part")
        job.set_result(1)
        self.assertRaises(drystone.InvalidStepError, self.queue.arrive, job, "name", "other")

    def test_times_of_other_clients(self):
        for fraction, microsecond in [("", 0), (".5", 500_000), (".123456789", 123_456)]:
            want = datetime(2027, 1, 2, 3, 4, 5, microsecond, timezone.utc)
            self.assertEqual(_history.parse_time(f"2027-01-02T03:04:05{fraction}Z"), want)


class CommitTest(TestCase):
    def follow(self, value, job):
        self.queue.enqueue_on_ack(job, value)

    def operations(self):
        return [[step["do"] for step in r.fields["then"]] for r in self.node.received("txn")]

    def test_steps_share_the_request_of_the_next_reserve(self):
        self.node.script("reserve", self.node.job(1, unique="a"))
        self.node.script("txn", LOSE, DONE)
        self.assertEqual(self.drain(self.follow, history=HOUR), [])
        self.assertEqual(self.operations(), 2 * [["ack", "push", "put", "reserve"]])
        self.assertEqual(len({(r.key, r.body) for r in self.node.received("txn")}), 1)

    def test_job_without_a_name_sends_no_record(self):
        results = self.drain(lambda value, job: value and throw(OSError()), 0, 1, history=HOUR)
        self.assertEqual(results, [ack(101), nack(102, error="OSError")])
        self.assertEqual(self.operations(), [["ack", "reserve"]])

    def test_refused_reserve_does_not_cost_the_follow_up(self):
        self.node.script("txn", problem(409, "wrong_type"), DONE)
        self.assertEqual(self.drain(self.follow, 1), [])
        self.assertEqual(self.operations(), [["ack", "push", "reserve"], ["ack", "push"]])

    def test_revoked_token_ends_the_worker_without_a_dead_letter(self):
        self.node.defaults["txn"] = problem(401, "unauthenticated")
        with self.assertRaisesRegex(drystone.RefusedError, "the ack of job 7 .* was refused"):
            self.drain(self.follow, 1)
        self.assertEqual(self.node.results(), [])

    def test_refused_record_does_not_cost_the_nack(self):
        self.node.defaults["txn"] = problem(429, "no_space")
        self.node.script("reserve", self.node.job(1, unique="a\nb"))
        results = self.drain(lambda value, job: throw(OSError()), history=HOUR)
        self.assertEqual(results, [nack(error="OSError")])
        self.assertIn(r"job 7 of 'mails' named 'a\nb' has ended, but its run is not", self.log())
        record = self.node.received("txn")[0].fields["then"][1]["value"]
        self.assertGreater(len(record), 128)
        self.assertEqual(json.loads(record)["error"], "OSError")

    def test_wait_for_space_ends_with_the_lease(self):
        self.node.defaults["txn"] = problem(429, "no_space")
        self.node.defaults["extend"] = problem(410, "lease_lost")
        self.assertEqual(self.drain(self.follow, 1, lease=timedelta(seconds=3)), [])
        self.assertIn("lost lease 101", self.log())

    def test_page_of_another_server_is_not_a_result(self):
        self.node.script("describe", (200, {"size": 1, "result": "forged"}))
        with self.assertRaisesRegex(drystone.RefusedError, "unexpected reply"):
            self.queue.result("a")
