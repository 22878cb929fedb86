"""What enqueue and set_limit send and return."""

import pickle
from datetime import datetime, timedelta, timezone

import drystone
from scripted import LOSE, TestCase

MINUTE = timedelta(minutes=1)


class EnqueueTest(TestCase):
    def test_value_is_plain_json(self):
        drystone.Queue(self.client, "a/b ?é").enqueue({"to": ["é", None]})
        [push] = self.node.requests
        self.assertEqual(push.path, "/v1/stacks/a%2Fb%20%3F%C3%A9/push")
        self.assertEqual(push.body, '{"to":["é",null]}'.encode())
        self.assertEqual(
            push.headers["Content-Type"],
            "application/octet-stream; action=Idempotency-Key",
        )
        self.assertEqual(push.query, {})

    def test_queue_can_be_pickled_as_multiprocessing_does(self):
        pickle.loads(pickle.dumps(self.queue)).enqueue(1)
        self.assertEqual([push.path for push in self.node.requests], ["/v1/stacks/mails/push"])

    def test_encode_may_return_text_or_bytes(self):
        queue = drystone.Queue(self.client, "raw", encode=lambda value: value)
        queue.enqueue("é")
        queue.enqueue(b"\xff")
        with self.assertRaisesRegex(TypeError, "encode must return"):
            queue.enqueue(3)
        self.assertEqual([push.body for push in self.node.requests], [b"\xc3\xa9", b"\xff"])

    def test_options(self):
        berlin = timezone(timedelta(hours=1))
        for options, query in [
            ({"delay": MINUTE}, {"delay": "60000ms"}),
            ({"delay": timedelta(microseconds=1)}, {"delay": "1ms"}),
            ({"delay": -MINUTE}, {"delay": "0ms"}),
            ({"at": datetime(2030, 1, 2, 3, tzinfo=berlin)}, {"at": "2030-01-02T02:00:00+00:00"}),
            ({"unique": "a&b +"}, {"unique": "a&b +"}),
            ({"unique": 256 * "a", "keep": MINUTE}, {"unique": 256 * "a", "keep": "60000ms"}),
        ]:
            with self.subTest(options):
                self.queue.enqueue(1, **options)
                self.assertEqual(self.node.requests[-1].query, query)

    def test_results(self):
        for fields, result in [
            ({}, drystone.Enqueued(job=None, duplicate=False)),
            ({"delayed": [0]}, drystone.Enqueued(job=None, duplicate=False)),
            ({"delayed": [5]}, drystone.Enqueued(job=5, duplicate=False)),
            ({"job": 6, "duplicate": True}, drystone.Enqueued(job=6, duplicate=True)),
        ]:
            self.node.script("push", (200, {"size": 1, **fields}))
            self.assertEqual(self.queue.enqueue(1), result)

    def test_invalid_arguments_send_nothing(self):
        for error, value, options in [
            (TypeError, 1, {"delay": 5}),
            (TypeError, 1, {"delay": 0}),
            (TypeError, 1, {"at": 1.8e9}),
            (TypeError, 1, {"unique": True}),
            (TypeError, 1, {"unique": "a", "keep": 60}),
            (TypeError, object(), {}),
            (ValueError, float("nan"), {}),
            (ValueError, 1, {"at": datetime(2030, 1, 1)}),
            (ValueError, 1, {"at": datetime.now(timezone.utc), "delay": MINUTE}),
            (ValueError, 1, {"keep": MINUTE}),
            (ValueError, 1, {"unique": "a", "keep": -MINUTE}),
            (ValueError, 1, {"unique": ""}),
            (ValueError, 1, {"unique": 129 * "é"}),
            (ValueError, 1, {"key": ""}),
            (ValueError, 1, {"key": "a\r\nb"}),
            (ValueError, 1, {"key": 17}),
        ]:
            with self.subTest(options), self.assertRaises(error):
                self.queue.enqueue(value, **options)
        self.assertEqual(self.node.requests, [])

    def test_invalid_queues(self):
        self.assertRaises(TypeError, drystone.Queue, "mails", self.client)
        self.assertRaises(TypeError, drystone.Queue, self.client, "mails", decode=None)
        self.assertRaises(ValueError, drystone.Queue, self.client, "")
        self.assertRaises(ValueError, drystone.Queue, self.client, 257 * "é")


class LimitTest(TestCase):
    def test_limits_are_replaced(self):
        self.queue.set_limit(concurrency=5, rate=100, per=MINUTE)
        self.queue.set_limit()
        self.assertEqual([request.fields for request in self.node.received("limit")], [
            {"concurrency": 5, "rate": 100, "per_ms": 60000},
            {"concurrency": 0, "rate": 0, "per_ms": 0},
        ])

    def test_late_copy_cannot_undo_a_later_limit(self):
        self.node.script("limit", LOSE)
        self.queue.set_limit(concurrency=1)
        first, second = self.node.requests
        self.assertTrue(first.key)
        self.assertEqual(first.key, second.key)

    def test_invalid_limits_send_nothing(self):
        for error, options in [
            (ValueError, {"rate": 5}),
            (ValueError, {"per": MINUTE}),
            (ValueError, {"concurrency": 0}),
            (TypeError, {"concurrency": True}),
            (TypeError, {"rate": 5, "per": 60}),
        ]:
            with self.subTest(options), self.assertRaises(error):
                self.queue.set_limit(**options)
        self.assertEqual(self.node.requests, [])
