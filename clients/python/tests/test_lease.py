"""Renewals, and the ways in which a lease is lost."""

import threading
import time
from datetime import timedelta

import drystone
from scripted import HANG, LOSE, TestCase, ack, nack, problem

SHORT = timedelta(milliseconds=300)
LEASE_LOST = problem(410, "lease_lost")


def holds_lease(job):
    try:
        job.check_lease()
    except drystone.LeaseLostError:
        return False
    return True


class LeaseTest(TestCase):
    def test_long_job_is_renewed_until_it_ends(self):
        def handle(value, job):
            self.await_condition(lambda: len(self.node.received("extend")) >= 6)
            self.await_condition(lambda: holds_lease(job))

        self.node.script("extend", LOSE)
        started = time.monotonic()
        self.assertEqual(self.drain(handle, 1, lease=SHORT), [ack()])
        renewals = self.node.received("extend")
        self.assertLessEqual(len(renewals), 2 + (time.monotonic() - started) / 0.1)
        self.assertEqual(renewals[0].fields, {"lease": 101, "lease_ms": 300})
        self.assertIsNone(renewals[0].key)
        self.await_condition(lambda: "drystone-renewal" not in str(threading.enumerate()))

    def test_short_job_needs_no_renewal(self):
        self.drain(lambda value, job: job.check_lease(), 1, lease=timedelta(hours=1))
        self.assertEqual(self.node.results(), [ack()])
        self.assertEqual(self.node.received("extend"), [])

    def test_renewal_leaves_time_for_another_node(self):
        def handle(value, job):
            self.await_condition(lambda: len(self.node.received("extend")) >= 2)

        self.node.script("extend", HANG)
        self.assertEqual(self.drain(handle, 1, lease=SHORT), [ack()])
        self.assertEqual(self.node.received("extend")[0].headers["Drystone-Timeout"], "1000ms")

    def test_refused_renewal_ends_the_job(self):
        def handle(value, job):
            if value == "long":
                self.node.script("extend", LEASE_LOST)
                self.await_condition(lambda: "cannot renew" in self.log())
                job.check_lease()

        self.assertEqual(self.drain(handle, "long", "next", lease=5 * SHORT), [ack(102)])
        self.assertRegex(self.log(), "lost lease 101 .* the lease has ended")

    def test_lease_expires_in_an_outage(self):
        def handle(value, job):
            self.node.defaults["extend"] = LOSE
            self.await_condition(lambda: not holds_lease(job))
            job.check_lease()

        self.assertEqual(self.drain(handle, "long", lease=SHORT), [])
        self.assertRegex(self.log(), "lost lease 101 .* could not be renewed in time")

    def test_other_error_is_reported_although_the_lease_may_have_expired(self):
        def handle(value, job):
            self.node.defaults["extend"] = LOSE
            self.await_condition(lambda: not holds_lease(job))
            raise drystone.GiveUp

        self.assertEqual(self.drain(handle, 1, lease=SHORT), [nack(error="GiveUp", dead=True)])

    def test_refused_ack_does_not_end_the_worker(self):
        self.node.script("ack", LEASE_LOST, problem(404, "no_such_stack"))
        results = self.drain(lambda value, job: None, 1, 2, 3)
        self.assertEqual(results, [ack(101), ack(102), ack(103)])
        self.assertEqual(self.log().count("lost lease"), 2)

    def test_ack_is_retried_beyond_the_lease(self):
        self.node.script("ack", lambda: time.sleep(0.4) or LOSE, LOSE)
        self.assertEqual(self.drain(lambda value, job: None, 1, lease=SHORT), 3 * [ack()])

    def test_job_whose_lease_has_ended_on_the_way_does_not_run(self):
        ran = []
        late = self.node.job("late")
        self.node.script("reserve", lambda: time.sleep(0.4) or late)
        self.node.script("extend", LEASE_LOST)
        results = self.drain(lambda value, job: ran.append(value), "next", lease=SHORT)
        self.assertEqual((ran, results), (["next"], [ack(102)]))
