"""Tests that ordered groups keep their order, against the node in DRYSTONE_ENDPOINTS."""

import concurrent.futures
import logging
import time
import unittest
from datetime import timedelta
from typing import Any

import drystone
from drystone import Job, _timeout

logging.getLogger("drystone").addHandler(logging.NullHandler())
_timeout.GRACE_SECONDS = 0.01


class OrderedTest(unittest.TestCase):
    def setUp(self) -> None:
        self.booked: list[str] = []
        self.failures = 0  # how often the credit still fails
        self.queue = drystone.Queue(drystone.Client(), self._testMethodName, decode=self.decode)
        for value in "first", "credit", "debit":  # The credit arrives with the ack of the first.
            self.queue.enqueue(value, group="anna", group_concurrency=1)
        self.is_decodable = True

    def decode(self, data: bytes) -> str:
        if data == b'"credit"' and not self.is_decodable:
            self.is_decodable = True
            raise ValueError("an older release has no credits")
        return data.decode().strip('"')

    def book(self, value: str, job: Job) -> None:
        if value == "credit" and job.deliveries <= self.failures:
            raise OSError("the bank is closed")
        self.booked.append(value)

    def drain(self, **options: Any) -> list[str]:
        self.queue.work(self.book, backoff=timedelta(), until_empty=True, **options)
        return self.booked

    def test_default_limit_skips_no_job(self) -> None:
        self.failures = 25
        self.assertEqual(self.drain(), ["first", "credit", "debit"])

    def test_chosen_limit_of_20_skips_a_job(self) -> None:
        self.failures = 20
        self.assertEqual(self.drain(max_deliveries=20), ["first", "debit"])

    def test_default_limit_retries_a_job_that_does_not_decode(self) -> None:
        self.is_decodable = False
        self.assertEqual(self.drain(), ["first", "credit", "debit"])

    def test_chosen_limit_skips_a_job_that_does_not_decode(self) -> None:
        self.is_decodable = False
        self.assertEqual(self.drain(max_deliveries=20), ["first", "debit"])

    def drain_with_bad_follow_ups(self, **options: Any) -> list[str]:
        """The cluster refuses the credit's first follow-up, and the package its second."""
        others = drystone.Queue(drystone.Client(), "others")

        def book(value: str, job: Job) -> None:
            self.booked.append(value)
            if value == "credit" and job.deliveries < 3:
                others.enqueue_on_ack(job, "x" * (2 << 20) if job.deliveries == 1 else object())

        self.queue.work(book, backoff=timedelta(), until_empty=True, **options)
        return self.booked

    def test_default_limit_retries_a_job_with_a_bad_follow_up(self) -> None:
        self.assertEqual(self.drain_with_bad_follow_ups(), ["first", *3 * ["credit"], "debit"])

    def test_chosen_limit_skips_a_job_with_a_bad_follow_up(self) -> None:
        booked = self.drain_with_bad_follow_ups(max_deliveries=20)
        self.assertEqual(booked, ["first", "credit", "debit"])

    def test_other_worker_waits_for_a_job_that_outlasts_its_timeout(self) -> None:
        def book(value: str, job: Job) -> None:
            if value == "credit" and job.deliveries == 1:
                time.sleep(3)
            self.booked.append(value)

        options: dict[str, Any] = {"timeout": timedelta(seconds=0.5), "backoff": timedelta()}
        with concurrent.futures.ThreadPoolExecutor() as threads:
            for _ in range(2):
                threads.submit(self.queue.work, book, until_empty=True, **options)
        self.assertEqual(self.booked, sorted(self.booked, key=["first", "credit", "debit"].index))
        self.assertIn("debit", self.booked)


if __name__ == "__main__":
    unittest.main()
